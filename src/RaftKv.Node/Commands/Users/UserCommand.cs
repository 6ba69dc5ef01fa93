using System.CommandLine;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Node.Commands;

/// <summary><c>client user</c>: manages users, with the words of <c>etcdctl user</c>.</summary>
internal static class UserCommand
{
    public static Command Create(AuthCalls calls)
    {
        var name = ClientOptions.Text("NAME", "The user's name.");
        var role = ClientOptions.Text("ROLE", "The role's name.");
        var noPassword = new Option<bool>("--no-password") { Description = "The user logs in by a certificate only." };
        return new Command("user", "Manage users. The nodes need an etcd port; --endpoints may be its URL.")
        {
            calls.Change(
                new("add", "Add a user. Asks for the password, or reads it from standard input.") { name, noPassword },
                "UserAdd", Addition, "The user is added."),
            calls.Change(
                new("passwd", "Change a user's password.") { name }, "UserChangePassword", NewPassword,
                "The password is changed."),
            calls.Change(
                new("delete", "Delete a user.") { name }, "UserDelete",
                parsed => new AuthUserDeleteRequest { Name = parsed.GetValue(name) }, "The user is deleted."),
            calls.Change(
                new("grant-role", "Give a user a role.") { name, role }, "UserGrantRole",
                parsed => new AuthUserGrantRoleRequest { User = parsed.GetValue(name), Role = parsed.GetValue(role) },
                "The role is granted."),
            calls.Change(
                new("revoke-role", "Take a role away from a user.") { name, role }, "UserRevokeRole",
                parsed => new AuthUserRevokeRoleRequest { Name = parsed.GetValue(name), Role = parsed.GetValue(role) },
                "The role is revoked."),
            calls.Call(
                new("get", "Print a user's roles.") { name }, "UserGet",
                parsed => new AuthUserGetRequest { Name = parsed.GetValue(name) }, PrintRoles),
            calls.Call(new("list", "Print all users."), "UserList", _ => new AuthUserListRequest(), PrintUsers),
        };

        AuthUserAddRequest Addition(ParseResult parsed) => new()
        {
            Name = parsed.GetValue(name),
            Password = parsed.GetValue(noPassword) ? "" : PasswordInput.ReadNew(parsed.GetRequiredValue(name)),
            Options = new UserAddOptions { NoPassword = parsed.GetValue(noPassword) },
        };

        AuthUserChangePasswordRequest NewPassword(ParseResult parsed) =>
            new() { Name = parsed.GetValue(name), Password = PasswordInput.ReadNew(parsed.GetRequiredValue(name)) };
    }

    private static void PrintRoles(ParseResult parsed, byte[] response) =>
        AuthCalls.PrintNames(parsed, "roles", AuthUserGetResponse.Parser.ParseFrom(response).Roles);

    private static void PrintUsers(ParseResult parsed, byte[] response) =>
        AuthCalls.PrintNames(parsed, "users", AuthUserListResponse.Parser.ParseFrom(response).Users);
}
