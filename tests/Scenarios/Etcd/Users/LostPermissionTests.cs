using Google.Protobuf;
using RaftKv.Client;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Checks.Etcd;
using Xunit;
using static RaftKv.Scenarios.Etcd.Users.UsersLab;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>Calls that wait while the users change.</summary>
public sealed class LostPermissionTests
{
    [Theory]
    [InlineData("user", new long[0])]
    [InlineData("role", new long[0])]
    [InlineData("one permission", new long[] { 1 })]
    [InlineData("nothing", new long[] { 0, 1 })]
    public void A_stream_keeps_the_watches_that_its_user_may_read(string loss, long[] kept) => Run(async lab =>
    {
        await lab.AddUserAsync("eve", Owns("a"), Owns("b"));
        var stream = lab.Begin(Watch("a"), "eve");
        stream.Send(Watch("b"));
        await PutAsync(lab, "other");

        await lab.AsRootAsync(loss switch
        {
            "user" => new AuthUserDeleteRequest { Name = "eve" },
            "role" => new AuthRoleDeleteRequest { Role = "eve" },
            "one permission" => new AuthRoleRevokePermissionRequest { Role = "eve", Key = Bytes("a") },
            _ => (IMessage)new AuthRoleAddRequest { Name = "other" },
        });
        await PutAsync(lab, "a");
        await PutAsync(lab, "b");

        Assert.Equal(kept, ResponsesOf(stream).Where(each => each.Events.Count > 0).Select(each => each.WatchId));
        Assert.Equal(2 - kept.Length, ResponsesOf(stream).Count(each => each.Canceled));
    });

    [Fact]
    public void Neither_a_new_password_nor_an_expired_token_ends_a_watch() => Run(async lab =>
    {
        var stream = lab.Begin(Watch("a"), token: await lab.LogInAsync("root", RootPassword));
        await Task.Delay(TimeSpan.FromSeconds(10), lab.Platform.Time);

        await lab.AsRootAsync(new AuthUserChangePasswordRequest { Name = "root", Password = "new" });
        await PutAsync(lab, "a");

        Assert.Single(ResponsesOf(stream).Last().Events);
    }, tokenTtl: TimeSpan.FromSeconds(2));

    [Theory]
    [InlineData(null, true)]
    [InlineData("root", false)]
    public void Authentication_ends_the_watch_of_a_stranger(string? certificate, bool ends) => Run(async lab =>
    {
        await lab.AsRootAsync(new AuthDisableRequest());
        var stream = lab.Begin(Watch("a"), certificate);

        await lab.AsRootAsync(new AuthEnableRequest());
        await PutAsync(lab, "a");

        Assert.Equal(ends, ResponsesOf(stream).Last().Canceled);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Turning_authentication_off_and_on_ends_the_watch_of_a_token(bool hasToken) => Run(async lab =>
    {
        var stream = hasToken
            ? lab.Begin(Watch("a"), token: await lab.LogInAsync("root", RootPassword))
            : lab.Begin(Watch("a"), "root");
        await PutAsync(lab, "other");

        await lab.AsRootAsync(new AuthDisableRequest());
        await lab.AsRootAsync(new AuthEnableRequest());
        await PutAsync(lab, "a");

        Assert.Equal(hasToken, ResponsesOf(stream).Last().Canceled);
        Assert.Equal(hasToken ? 0 : 1, ResponsesOf(stream).Sum(response => response.Events.Count));
    });

    [Theory]
    [InlineData(true, "user")]
    [InlineData(true, "role")]
    [InlineData(true, "nothing")]
    [InlineData(false, "user")]
    public void A_caller_that_loses_its_permission_in_line_gets_no_lock(bool isLock, string loss) => Run(async lab =>
    {
        await lab.AddUserAsync("eve", Owns("a", "b"));
        var name = Bytes("a");
        var held = await lab.AsRootAsync<LockResponse>(new LockRequest { Name = name });
        var waiting = lab.Begin(isLock ? new LockRequest { Name = name } : new CampaignRequest { Name = name }, "eve");
        await PutAsync(lab, "other");

        await lab.AsRootAsync(loss switch
        {
            "user" => new AuthUserDeleteRequest { Name = "eve" },
            "role" => new AuthRoleDeleteRequest { Role = "eve" },
            _ => (IMessage)new AuthRoleAddRequest { Name = "other" },
        });
        await lab.AsRootAsync(new UnlockRequest { Key = held.Key });

        Assert.Equal(loss == "nothing" ? null : GrpcStatus.PermissionDenied, (await waiting.End)?.Status);
        var line = await lab.AsRootAsync<RangeResponse>(new RangeRequest { Key = name, RangeEnd = Bytes("b") });
        Assert.Equal(loss == "nothing" ? 1 : 0, line.Count);
    });

    [Fact]
    public void A_snapshot_that_waits_for_the_end_of_its_role_is_denied() => Run(async lab =>
    {
        await lab.AddUserAsync("eve");
        await lab.AsRootAsync(new AuthUserGrantRoleRequest { User = "eve", Role = "root" });
        var hold = ApplyHold.On(lab.Server.Replica);
        lab.Begin(new AuthUserDeleteRequest { Name = "eve" }, "root");
        await Task.Delay(Rig.Moment, lab.Platform.Time);

        var snapshot = lab.Begin(new RaftKv.Etcd.Protocol.SnapshotRequest(), "eve");
        hold.Dispose();

        Assert.Equal(GrpcStatus.PermissionDenied, (await snapshot.End)?.Status);
        Assert.Empty(snapshot.Responses);
    });

    [Fact]
    public void A_deleted_user_observes_no_leader() => Run(async lab =>
    {
        await lab.AddUserAsync("eve", Owns("a", "b"));
        var request = new LeaderRequest { Name = Bytes("a") };
        var stream = new LabCall(lab.Etcd, request, new Login("eve"), path: MethodPaths.Observe);

        await lab.AsRootAsync(new AuthUserDeleteRequest { Name = "eve" });
        await PutAsync(lab, "a/1");

        Assert.Empty(stream.Responses);
        Assert.Equal(GrpcStatus.PermissionDenied, (await stream.End)?.Status);
    });

    [Fact]
    public void The_Clerk_of_a_deleted_user_gets_no_event() => Run(async lab =>
    {
        await lab.AddUserAsync("eve", Owns("a"));
        await using var eve = await lab.ConnectAsync("eve");
        var events = eve.ReadEventsAsync(KvScan.Of("a"), 1, TimeSpan.FromSeconds(5)).AsTask();
        await PutAsync(lab, "other");

        await lab.AsRootAsync(new AuthUserDeleteRequest { Name = "eve" });
        await PutAsync(lab, "a");

        await Assert.ThrowsAsync<KvRejectedException>(() => events);
    });

    [Fact]
    public void A_read_that_waits_for_the_deletion_of_its_user_is_denied() => Run(async lab =>
    {
        await lab.AddUserAsync("eve", Owns("a"));
        var hold = ApplyHold.On(lab.Server.Replica);
        lab.Begin(new AuthUserDeleteRequest { Name = "eve" }, "root");
        await Task.Delay(Rig.Moment, lab.Platform.Time);

        var read = lab.Begin(new RangeRequest { Key = Bytes("a") }, "eve");
        hold.Dispose();

        Assert.Equal(GrpcStatus.PermissionDenied, (await read.End)?.Status);
    });

    [Fact]
    public void Every_read_of_the_internal_keys_is_audited() => Run(async lab =>
    {
        await using var root = await lab.ConnectAsync("root");
        var scan = KvRequest.Scan(InternalKeys.All);
        KvRequest[] reads =
            [scan, KvRequest.Watch(InternalKeys.All, 1, default), KvRequest.Transact(new([], [scan], []))];
        foreach (var read in reads)
        {
            await root.ExecuteAsync(read);
            Assert.Contains($"{read.Operation} of an internal key", lab.Log.Lines[^1], StringComparison.Ordinal);
        }
    });

    [Fact]
    public void A_backup_that_skips_its_first_request_is_audited_once() => Run(async lab =>
    {
        await lab.RestartFromSnapshotAsync();
        using var root = await lab.DialAsync("root");
        var chunk = new RaftKv.Consensus.SnapshotRequest(lab.Server.Replica.Raft.Snapshot, 0);
        var before = lab.Log.Lines.Count;

        await root.CallAsync(chunk, Rig.Moment, default);
        await root.CallAsync(chunk, Rig.Moment, default);

        Assert.StartsWith("root at", Assert.Single(lab.Log.Lines[before..]), StringComparison.Ordinal);
    });

    private static WatchRequest Watch(string key) => new() { CreateRequest = new() { Key = Bytes(key) } };

    private static IEnumerable<WatchResponse> ResponsesOf(LabCall stream) => stream.Responses.Cast<WatchResponse>();

    private static async Task PutAsync(UsersLab lab, string key)
    {
        await lab.AsRootAsync(new PutRequest { Key = Bytes(key) });
        await Task.Delay(Rig.Moment, lab.Platform.Time);
    }
}
