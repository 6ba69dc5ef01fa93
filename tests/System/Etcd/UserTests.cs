using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Rigs.EtcdNode;
using PermissionType = RaftKv.Etcd.Protocol.Permission.Types.Type;

namespace RaftKv.SystemTests.Etcd;

public sealed class UserTests(EtcdNode node) : IClassFixture<EtcdNode>
{
    private const string Denied = "7 etcdserver: permission denied";

    [Fact]
    public async Task Users_do_what_their_roles_allow_until_their_password_changes()
    {
        await AuthAsync<AuthRoleAddResponse>("RoleAdd", new AuthRoleAddRequest { Name = "half" });
        // Two neighbours: together they cover what neither does alone.
        await GrantAsync(PermissionType.Readwrite, "b", "m");
        await GrantAsync(PermissionType.Read, "m", "x");
        foreach (var (user, role) in new[] { ("root", "root"), ("eve", "half") })
        {
            await AuthAsync<AuthUserAddResponse>("UserAdd", new AuthUserAddRequest { Name = user, Password = user });
            await AuthAsync<AuthUserGrantRoleResponse>(
                "UserGrantRole", new AuthUserGrantRoleRequest { User = user, Role = role });
        }

        foreach (var add in (string[])["UserAdd", "RoleAdd"])
        {
            // Both requests have the name as their first field.
            var refusal = await Assert.ThrowsAnyAsync<Exception>(
                () => AuthAsync<AuthRoleAddResponse>(add, new AuthRoleAddRequest { Name = "eve\nroot" }));
            Assert.Contains("control character", refusal.Message, StringComparison.Ordinal);
        }

        await AuthAsync<AuthEnableResponse>("AuthEnable", new AuthEnableRequest());
        var range = new RangeRequest { Key = Bytes("c"), RangeEnd = Bytes("w") };
        Assert.Equal("3 etcdserver: user name is empty", await ProblemAsync("Range", range, ""));
        Assert.Equal("16 etcdserver: invalid auth token", await ProblemAsync("Range", range, "root.9999999999.x"));
        var (root, eve) = (await LogInAsync("root", "root"), await LogInAsync("eve", "eve"));
        Assert.Equal("", await ProblemAsync("Range", range, eve));
        Assert.Equal(Denied, await ProblemAsync("Range", new RangeRequest(range) { RangeEnd = Bytes("y") }, eve));
        Assert.Equal("", await ProblemAsync("Put", new PutRequest { Key = Bytes("c") }, eve));
        Assert.Equal(Denied, await ProblemAsync("Put", new PutRequest { Key = Bytes("n") }, eve));
        Assert.Equal("", await ProblemAsync("Put", new PutRequest { Key = Bytes("n") }, root));
        var hidden = new TxnRequest();
        hidden.Failure.Add(new RequestOp { RequestPut = new PutRequest { Key = Bytes("n") } });
        var outer = new TxnRequest();
        outer.Success.Add(new RequestOp { RequestTxn = hidden });
        Assert.Equal(Denied, await ProblemAsync("Txn", outer, eve));
        await WatchIsRefusedAsync(eve);
        await LeaseOfOthersIsRefusedAsync(root, eve);
        await UnusualUsersAreSafeAsync(root);

        await AuthAsync<AuthUserChangePasswordResponse>(
            "UserChangePassword", new AuthUserChangePasswordRequest { Name = "eve", Password = "new" }, root);
        Assert.Equal("16 etcdserver: invalid auth token", await ProblemAsync("Range", range, eve));
        Assert.Contains(
            "authentication failed",
            (await Assert.ThrowsAsync<GrpcFailure>(() => LogInAsync("eve", "eve"))).Message, StringComparison.Ordinal);
        Assert.Equal("", await ProblemAsync("Range", range, await LogInAsync("eve", "new")));
        await AuthAsync<AuthDisableResponse>("AuthDisable", new AuthDisableRequest(), root);

        var all = await node.RangeAsync(new RangeRequest { Key = Bytes("\0"), RangeEnd = Bytes("\0") });
        Assert.Equal("c n ready", string.Join(' ', all.Kvs.Select(item => item.Key.ToStringUtf8())));
        Assert.Equal(0, (await node.RangeAsync(new RangeRequest { Key = Bytes("\0raftkv/users") })).Count);
        Assert.Contains(
            "reserved", await ProblemAsync("Put", new PutRequest { Key = Bytes("\0raftkv/users") }, ""),
            StringComparison.Ordinal);
    }

    private async Task LeaseOfOthersIsRefusedAsync(string root, string eve)
    {
        await node.Client.CallAsync(
            "/etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest { ID = 7, TTL = 600 }, LeaseGrantResponse.Parser,
            ("token", root));
        var put = new PutRequest { Key = Bytes("c"), Lease = 7 };
        Assert.Equal("", await ProblemAsync("Put", put, eve));
        Assert.Equal("", await ProblemAsync("Put", new PutRequest { Key = Bytes("n"), Lease = 7 }, root));
        Assert.Equal(Denied, await ProblemAsync("Put", put, eve));
        var inner = new TxnRequest { Success = { new RequestOp { RequestPut = put } } };
        var outer = new TxnRequest { Success = { new RequestOp { RequestTxn = inner } } };
        Assert.Equal(Denied, await ProblemAsync("Txn", outer, eve));
        var locking = node.Client.CallAsync(
            "/v3lockpb.Lock/Lock", new LockRequest { Name = Bytes("c"), Lease = 7 }, LockResponse.Parser,
            ("token", eve));
        Assert.Equal(Denied, (await Assert.ThrowsAsync<GrpcFailure>(() => locking)).Message);
    }

    private async Task UnusualUsersAreSafeAsync(string root)
    {
        foreach (var name in (string[])["%C3%A9", "é", " x"])
        {
            await AddAsync(new() { Name = name, Password = "secret" });
            // A user may read only the own entry.
            await AuthAsync<AuthUserGetResponse>(
                "UserGet", new AuthUserGetRequest { Name = name }, await LogInAsync(name, "secret"));
        }

        await AddAsync(new() { Name = "machine", Options = new() { NoPassword = true } });
        await ChangeAsync(new() { Name = "machine", Password = "secret" });
        await Assert.ThrowsAsync<GrpcFailure>(() => LogInAsync("machine", "secret"));
        await Assert.ThrowsAsync<GrpcFailure>(() => AddAsync(new() { Name = "hashed", HashedPassword = "JDJh" }));
        var bcrypt = Convert.ToBase64String("$2a$04$abcdefghijklmnopqrstuuxgaAVrATsv2cxAkEB3ENsaS.NPyRuGO"u8);
        await AddAsync(new() { Name = "hashed", HashedPassword = bcrypt });
        await ChangeAsync(new() { Name = "eve", HashedPassword = bcrypt });
        foreach (var wrong in (string[])["", "secret", new('x', 100), "a\0b"])
            Assert.StartsWith("3 ", (await Assert.ThrowsAsync<GrpcFailure>(() => LogInAsync("hashed", wrong))).Message);
        await LogInAsync("hashed", "sécret");
        await LogInAsync("eve", "sécret");
        await ChangeAsync(new() { Name = "eve", HashedPassword = "JDJh" });
        await Assert.ThrowsAsync<GrpcFailure>(() => LogInAsync("eve", ""));

        Task AddAsync(AuthUserAddRequest request) => AuthAsync<AuthUserAddResponse>("UserAdd", request, root);

        Task ChangeAsync(AuthUserChangePasswordRequest request) =>
            AuthAsync<AuthUserChangePasswordResponse>("UserChangePassword", request, root);
    }

    private async Task WatchIsRefusedAsync(string token)
    {
        await using var stream = await node.Client.OpenAsync(
            "/etcdserverpb.Watch/Watch", WatchResponse.Parser, ("token", token));
        await stream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Bytes("z") } });
        var response = (await stream.ReadAsync())!;
        Assert.Equal((true, true, -1), (response.Created, response.Canceled, response.WatchId));
        Assert.Contains("permission denied", response.CancelReason, StringComparison.Ordinal);
    }

    private Task<AuthRoleGrantPermissionResponse> GrantAsync(PermissionType type, string from, string to) =>
        AuthAsync<AuthRoleGrantPermissionResponse>("RoleGrantPermission", new AuthRoleGrantPermissionRequest
        {
            Name = "half",
            Perm = new Permission { PermType = type, Key = Bytes(from), RangeEnd = Bytes(to) },
        });

    private async Task<string> LogInAsync(string name, string password) =>
        (await AuthAsync<AuthenticateResponse>(
            "Authenticate", new AuthenticateRequest { Name = name, Password = password })).Token;

    private Task<T> AuthAsync<T>(string method, IMessage request, string token = "")
        where T : class, IMessage<T>, new() =>
        node.Client.CallAsync(
            $"/etcdserverpb.Auth/{method}", request, new MessageParser<T>(() => new T()), ("token", token));

    /// <returns>The failure of a call; empty if it succeeds.</returns>
    private async Task<string> ProblemAsync(string method, IMessage request, string token)
    {
        try
        {
            await node.Client.CallAsync(
                $"/etcdserverpb.KV/{method}", request, RangeResponse.Parser, ("authorization", token));
            return "";
        }
        catch (GrpcFailure failure)
        {
            return failure.Message;
        }
    }
}
