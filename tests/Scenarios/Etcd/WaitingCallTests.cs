using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Sim.Checks.Etcd;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>Calls at a follower that lags, loses its leader, or stops.</summary>
public sealed class WaitingCallTests
{
    private static readonly ByteString _key = EtcdCalls.Bytes("k");
    private static readonly RangeRequest _staleRead = new() { Key = _key, Serializable = true };
    private static readonly WatchRequest _watch = new() { CreateRequest = new() { Key = _key } };
    private static readonly WatchRequest _progress = new() { ProgressRequest = new() };

    [Fact]
    public void Calls_wait_for_a_write_that_their_member_has_answered() => Run(async (rig, cluster, member) =>
    {
        var list = new MemberListRequest { Linearizable = true };
        IMessage[] requests = [_staleRead, new StatusRequest(), list, new AlarmRequest(), _watch, _progress];
        var hold = await LagAsync(cluster);
        var calls = Array.ConvertAll(requests, request => new LabCall(member, request, login: null));
        await rig.SleepAsync(Rig.Moment);
        Assert.All(calls, call => Assert.Empty(call.Responses));

        hold.Dispose();
        await rig.SleepAsync(Rig.Moment);

        Assert.All(calls, call => Assert.Single(call.Responses));
    });

    [Fact]
    public void A_stale_read_gives_up_that_wait_and_the_next_does_not_wait() => Run(async (rig, cluster, member) =>
    {
        using var hold = await LagAsync(cluster);
        var began = rig.Now;

        await member.AskAsync<RangeResponse>(_staleRead);

        Assert.InRange(rig.Now - began, Rig.Moment, LabCluster.ElectionTimeout);
        var next = new LabCall(member, _staleRead, login: null);
        await rig.UntilAsync(() => next.Responses.Count == 1, Rig.Moment);
    });

    [Fact]
    public void A_client_that_leaves_while_it_waits_for_progress_leaves_no_watch() => Run(async (rig, cluster, api) =>
    {
        using var hold = await LagAsync(cluster);
        var stream = new LabCall(api, _progress, login: null);
        await rig.SleepAsync(Rig.Moment);

        stream.Cancel();
        await stream.End;

        Assert.Empty(cluster.Follower.Watches.All);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_member_that_learns_late_of_authentication_judges_a_watch_by_its_token(bool isValid) =>
        Run(async (rig, cluster, member) =>
        {
            var leader = cluster.EtcdOf(cluster.Leader);
            var hold = ApplyHold.On(cluster.Follower.Replica);
            await leader.AskAsync<AuthUserAddResponse>(new AuthUserAddRequest { Name = "root", Password = "secret" });
            var grant = new AuthUserGrantRoleRequest { User = "root", Role = "root" };
            await leader.AskAsync<AuthUserGrantRoleResponse>(grant);
            await leader.AskAsync<AuthEnableResponse>(new AuthEnableRequest());
            var login = new AuthenticateRequest { Name = "root", Password = "secret" };
            var token = (await leader.AskAsync<AuthenticateResponse>(login)).Token;
            var stream = new LabCall(member, _watch, new("", Token: isValid ? token : "invented"));
            await rig.UntilAsync(() => stream.Responses.Count == 1, Rig.Moment);

            hold.Dispose();
            Assert.Null(await new LabCall(leader, new PutRequest { Key = _key }, new("", Token: token)).End);
            await rig.SleepAsync(LabCluster.ElectionTimeout);

            var last = Assert.IsType<WatchResponse>(stream.Responses[^1]);
            Assert.Equal(isValid ? 1 : 0, last.Events.Count);
            Assert.Equal(!isValid, last.Canceled);
        });

    [Fact]
    public void As_in_etcd_calls_that_require_a_leader_end_after_three_time_outs() => Run(async (rig, cluster, api) =>
    {
        var strict = new LabCall(api, _watch, login: null, requiresLeader: true);
        var patient = new LabCall(api, _watch, login: null);
        await rig.SleepAsync(Rig.Moment);
        var began = rig.Now;

        cluster.Leader.Dispose();

        Assert.Equal("etcdserver: no leader", (await strict.End)?.Message);
        // The member looks once in each time-out, so its count may begin one later.
        Assert.InRange((rig.Now - began) / LabCluster.ElectionTimeout, 3, 4.1);
        Assert.False(patient.End.IsCompleted);
        Assert.True(new LabCall(api, new PutRequest { Key = _key }, login: null, requiresLeader: true).End.IsCompleted);
        Assert.Equal("etcdserver: no leader", await api.ErrorOfAsync(new PutRequest { Key = _key }));
        Assert.Contains("etcdserver: no leader", (await api.AskAsync<StatusResponse>(new StatusRequest())).Errors);
    });

    [Fact]
    public void Each_call_that_may_wait_for_ever_ends_with_its_member() => Run(async (rig, _, member) =>
    {
        var lease = await member.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { TTL = 3600 });
        await member.AskAsync<LockResponse>(new LockRequest { Name = _key, Lease = lease.ID });
        LabCall[] calls =
        [
            new(member, _watch, login: null),
            new(member, new LeaseKeepAliveRequest(), login: null),
            new(member, new LockRequest { Name = _key }, login: null),
            new(member, new CampaignRequest { Name = _key }, login: null),
            new(member, new LeaderRequest { Name = _key }, login: null, path: MethodPaths.Observe),
        ];
        await rig.SleepAsync(Rig.Moment);

        member.Stop();

        foreach (var call in calls.Append(new LabCall(member, _staleRead, login: null)))
            Assert.Equal("etcdserver: server stopped", (await call.End)?.Message);
    });

    /// <summary>Lets the follower answer a write that it does not apply.</summary>
    private static async Task<ApplyHold> LagAsync(LabCluster cluster)
    {
        var hold = ApplyHold.On(cluster.Follower.Replica);
        var put = new RequestOp { RequestPut = new() { Key = _key } };
        await cluster.EtcdOf(cluster.Follower).AskAsync<TxnResponse>(new TxnRequest { Success = { put } });
        return hold;
    }

    private static void Run(Func<Rig, LabCluster, EtcdServices, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2) { Etcd = new() };
        await cluster.StartAsync();
        await test(rig, cluster, cluster.EtcdOf(cluster.Follower));
    });
}
