using System.CommandLine;
using System.Text.Json.Nodes;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary><c>client role</c>: manages roles and their permissions, with the words of <c>etcdctl role</c>.</summary>
internal static class RoleCommand
{
    /// <summary>As the start of a range, etcd takes this for the first key. As its end, it means "no end".</summary>
    private static readonly ByteString _unbounded = ByteString.CopyFrom(0);

    public static Command Create(AuthCalls calls)
    {
        var role = ClientOptions.Text("ROLE", "The role's name.");
        var access = new Argument<string>("ACCESS") { Description = "What the role may do with the keys." };
        access.AcceptOnlyFromAmong("read", "write", "readwrite");
        var key = ClientOptions.Text("KEY", "The key, or the first of a range.");
        var end = ClientOptions.Text("END", "The key after the range.");
        end.Arity = ArgumentArity.ZeroOrOne;
        var prefix = new Option<bool>("--prefix") { Description = "All keys that begin with KEY." };
        return new Command("role", "Manage roles and their permissions.")
        {
            calls.Change(
                new("add", "Add a role without permissions.") { role }, "RoleAdd",
                parsed => new AuthRoleAddRequest { Name = parsed.GetValue(role) }, "The role is added."),
            calls.Change(
                new("delete", "Delete a role, and take it away from its users.") { role }, "RoleDelete",
                parsed => new AuthRoleDeleteRequest { Role = parsed.GetValue(role) }, "The role is deleted."),
            calls.Change(
                new("grant-permission", "Let a role read or write keys.") { role, access, key, end, prefix },
                "RoleGrantPermission", Grant, "The permission is granted."),
            calls.Change(
                new("revoke-permission", "Remove the permission for exactly these keys.") { role, key, end, prefix },
                "RoleRevokePermission", Revocation, "The permission is revoked."),
            calls.Call(
                new("get", "Print a role's permissions.") { role }, "RoleGet",
                parsed => new AuthRoleGetRequest { Role = parsed.GetValue(role) }, PrintPermissions),
            calls.Call(new("list", "Print all roles."), "RoleList", _ => new AuthRoleListRequest(), PrintRoles),
        };

        AuthRoleGrantPermissionRequest Grant(ParseResult parsed)
        {
            var permission = RangeOf(parsed.GetRequiredValue(key), parsed.GetValue(end), parsed.GetValue(prefix));
            permission.PermType = Enum.Parse<Permission.Types.Type>(parsed.GetRequiredValue(access), ignoreCase: true);
            return new() { Name = parsed.GetValue(role), Perm = permission };
        }

        AuthRoleRevokePermissionRequest Revocation(ParseResult parsed)
        {
            var range = RangeOf(parsed.GetRequiredValue(key), parsed.GetValue(end), parsed.GetValue(prefix));
            return new() { Role = parsed.GetValue(role), Key = range.Key, RangeEnd = range.RangeEnd };
        }
    }

    private static Permission RangeOf(string key, string? end, bool isPrefix)
    {
        if (isPrefix && end is not null)
            throw new UsageException("Give either END or --prefix.");
        if (key.Length == 0 && !isPrefix)
            throw new UsageException("KEY is empty. For all keys, add --prefix.");
        if (key.Length == 0)
            return new Permission { Key = _unbounded, RangeEnd = _unbounded };
        var first = ByteString.CopyFromUtf8(key);
        return new Permission { Key = first, RangeEnd = isPrefix ? After(first) : ByteString.CopyFromUtf8(end ?? "") };
    }

    private static ByteString After(ByteString prefix) =>
        new KvKey(prefix.Span).After is { } end ? ByteString.CopyFrom(end.Bytes.Span) : _unbounded;

    private static void PrintRoles(ParseResult parsed, byte[] response) =>
        AuthCalls.PrintNames(parsed, "roles", AuthRoleListResponse.Parser.ParseFrom(response).Roles);

    private static void PrintPermissions(ParseResult parsed, byte[] response)
    {
        foreach (var permission in AuthRoleGetResponse.Parser.ParseFrom(response).Perm)
        {
            var access = $"{permission.PermType}".ToLowerInvariant();
            var fields = new JsonObject { ["access"] = access }
                .WithBytes("key", permission.Key.Memory).WithBytes("end", permission.RangeEnd.Memory);
            JsonOutput.Print(parsed, fields, $"{access}\t{Describe(permission.Key, permission.RangeEnd)}");
        }
    }

    private static string Describe(ByteString key, ByteString end)
    {
        var first = EscapedText.Of(key.Span);
        if (end.IsEmpty)
            return $"key {first}";
        if (end == _unbounded)
            return key.IsEmpty || key == _unbounded ? "all keys" : $"from {first}";
        return end == After(key) ? $"prefix {first}" : $"from {first} to before {EscapedText.Of(end.Span)}";
    }
}
