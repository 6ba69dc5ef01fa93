using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using Xunit;
using static RaftKv.Scenarios.Etcd.Users.UsersLab;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>Clients that reuse request numbers, or name the sessions of others.</summary>
public sealed class SessionOwnerTests
{
    /// <summary>A log without a recorded format.</summary>
    private const int Older = 0;

    [Theory]
    [InlineData(Older, false)]
    [InlineData(Older, true)]
    [InlineData(RecordedFormat.First, false)]
    [InlineData(RecordedFormat.First, true)]
    public void A_reused_number_does_not_show_the_users(int format, bool isInProgress) => Run(format, async lab =>
    {
        await lab.AddUserAsync("alice", Owns("\0", "\0"));
        using var alice = await lab.DialAsync("alice");
        var session = await OpenAsync(alice);
        var first = SendAsync(alice, PutAnd("a", KvRequest.Scan(new KvScan())), session, 1);
        if (!isInProgress)
            await first;

        var second = await SendAsync(alice, PutAnd("a", KvRequest.Scan(KvScan.Of("a"))), session, 1);

        Assert.Equal("a", $"{Assert.Single((await first).Results![1].Page!.Items).Key}");
        Assert.Equal((KvStatus.Expired, null), (second.Status, second.Results));
    });

    [Fact]
    public void A_reused_number_does_not_outlast_a_permission() => Run(async lab =>
    {
        await lab.AddUserAsync("alice", Owns("a"), Owns("b"));
        using var alice = await lab.DialAsync("alice");
        var session = await OpenAsync(alice);
        await SendAsync(alice, PutAndGet("a"), session, 1);
        await lab.AsRootAsync(new AuthRoleRevokePermissionRequest { Role = "alice", Key = Bytes("a") });

        Assert.Null((await SendAsync(alice, PutAndGet("b"), session, 1)).Results);
    });

    [Theory]
    [InlineData("alice")]
    [InlineData(null)]
    public void A_session_from_before_authentication_is_safe_after_a_snapshot(string? user) => Run(async lab =>
    {
        await AddUsersAsync(lab);
        await lab.AsRootAsync(new AuthDisableRequest());
        var session = await WriteInNewSessionAsync(lab, user);
        await lab.AsRootAsync(new AuthEnableRequest());
        await lab.RestartFromSnapshotAsync();
        using var owner = await lab.DialAsync(user);
        using var bob = await lab.DialAsync("bob");

        Assert.Equal(KvStatus.Expired, (await SendAsync(bob, PutAndGet("b"), session, 1)).Status);
        Assert.Equal(KvStatus.Expired, (await SendAsync(bob, KvRequest.Put("b", "v"), session, 3)).Status);
        await SendAsync(bob, KvRequest.CloseSession, session, 3);

        Assert.Equal("v", (await SendAsync(owner, PutAndGet("a"), session, 1)).Results![1].GetString());
        await SendAsync(owner, KvRequest.Append("a", "!"), session, 3);
        Assert.Equal("v+!"u8, lab.Server.StateMachine.Read("a")!.Value.Span);
    });

    [Fact]
    public void A_client_keeps_its_session_through_the_upgrade_and_then_owns_it() => Run(Older, async lab =>
    {
        await AddUsersAsync(lab);
        var session = await WriteInNewSessionAsync(lab, "alice");
        await lab.RestartFromSnapshotAsync();
        using var alice = await lab.DialAsync("alice");
        using var bob = await lab.DialAsync("bob");

        Assert.Equal(KvStatus.Ok, (await SendAsync(alice, KvRequest.Append("a", "+"), session, 2)).Status);

        Assert.Equal("v+"u8, lab.Server.StateMachine.Read("a")!.Value.Span);
        Assert.Equal(KvStatus.Expired, (await SendAsync(bob, KvRequest.Put("b", "v"), session, 3)).Status);
    });

    [Fact]
    public void A_thief_of_an_older_session_gets_no_value_and_swallows_no_write() => Run(Older, async lab =>
    {
        await AddUsersAsync(lab);
        var session = await WriteInNewSessionAsync(lab, "alice");
        await lab.RestartFromSnapshotAsync();
        using var alice = await lab.DialAsync("alice");
        using var bob = await lab.DialAsync("bob");

        Assert.Null((await SendAsync(bob, PutAndGet("b"), session, 1)).Results);
        await SendAsync(bob, KvRequest.Put("b", "v"), session, 3);

        Assert.Equal(KvStatus.Expired, (await SendAsync(alice, KvRequest.Put("a", "w"), session, 3)).Status);
    });

    private static KvRequest PutAnd(string key, KvRequest read) =>
        KvRequest.Transact(new KvTransaction([], [KvRequest.Put(key, "v"), read], []));

    private static KvRequest PutAndGet(string key) => PutAnd(key, KvRequest.Get(key));

    private static async Task AddUsersAsync(UsersLab lab)
    {
        await lab.AddUserAsync("alice", Owns("a"));
        await lab.AddUserAsync("bob", Owns("b"));
    }

    private static async Task<ClientId> WriteInNewSessionAsync(UsersLab lab, string? user)
    {
        using var client = await lab.DialAsync(user);
        var session = await OpenAsync(client);
        await SendAsync(client, PutAndGet("a"), session, 1);
        await SendAsync(client, KvRequest.Append("a", "+"), session, 2);
        return session;
    }

    private static async Task<ClientId> OpenAsync(RpcChannel client) =>
        (await SendAsync(client, KvRequest.OpenSession, new ClientId(7), 1)).Session!.Client;

    private static async Task<KvResult> SendAsync(RpcChannel client, KvRequest request, ClientId session, ulong number)
    {
        var command = new KvCommand(request, session, new RequestId(number), new RequestId(1));
        return (await client.CallAsync(command, TimeSpan.FromSeconds(5), default)).Reply!.Result;
    }
}
