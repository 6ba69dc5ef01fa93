using System.CommandLine;
using RaftKv.Etcd.Protocol;
using RaftKv.Server;

namespace RaftKv.Node.Commands;

/// <summary><c>client auth</c>: turns the check of users and permissions on and off.</summary>
internal static class AuthCommand
{
    public static Command Create(AuthCalls calls) => new("auth", "Turn authentication on or off.")
    {
        calls.Change(
            new("enable", "Check users and permissions from now on. The user root must have the role root."),
            "AuthEnable", _ => new AuthEnableRequest(), "Authentication is on.", SayWhoIsLockedOutAsync),
        calls.Change(
            new("disable", "Let every client do everything. Users and roles stay."),
            "AuthDisable", _ => new AuthDisableRequest(), "Authentication is off."),
        calls.Call(new("status", "Print whether it is on."), "AuthStatus", _ => new AuthStatusRequest(), PrintStatus),
    };

    private static async Task SayWhoIsLockedOutAsync(AuthClient client, ParseResult parsed)
    {
        var status = await client.CallAsync("AuthStatus", new AuthStatusRequest());
        if (AuthStatusResponse.Parser.ParseFrom(status).Enabled)
            return;
        var list = await client.CallAsync("UserList", new AuthUserListRequest());
        var users = AuthUserListResponse.Parser.ParseFrom(list);
        var error = parsed.InvocationConfiguration.Error;
        await error.WriteLineAsync(
            "This locks out every Clerk, backup job and command that has neither a user's certificate nor --user.");
        if (client.CertificateName is not { } own || !users.Users.Contains(own) || !await IsRootAsync(own))
            await error.WriteLineAsync("That includes you: your next commands need --user root.");

        async Task<bool> IsRootAsync(string name) => AuthUserGetResponse.Parser
            .ParseFrom(await client.CallAsync("UserGet", new AuthUserGetRequest { Name = name }))
            .Roles.Contains(Access.Root);
    }

    private static void PrintStatus(ParseResult parsed, byte[] response)
    {
        var isOn = AuthStatusResponse.Parser.ParseFrom(response).Enabled;
        JsonOutput.Print(parsed, new() { ["enabled"] = isOn }, $"Authentication is {(isOn ? "on" : "off")}.");
    }
}
