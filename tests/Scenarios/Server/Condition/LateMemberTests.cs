using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Clients.Etcd;
using Xunit;
using static RaftKv.Rigs.EtcdCalls;

namespace RaftKv.Scenarios.Server.Condition;

/// <summary>Tests that a member which is only late, or which stops, costs its clients nothing.</summary>
public sealed class LateMemberTests
{
    private static string Elsewhere => EtcdException.Elsewhere().Message;

    private static RangeRequest Get => new() { Key = Bytes("k") };

    [Theory]
    [InlineData(100)]
    [InlineData(300)]
    [InlineData(1000)]
    public void A_hiccup_of_two_seconds_ends_no_watch_and_refuses_no_call(int timeoutMs) =>
        SickLab.Run(timeoutMs, async lab =>
        {
            LabCall[] watches =
            [
                await lab.OpenAsync(lab.Sick, Watch("k")),
                await lab.OpenAsync(lab.Healthy, Watch("k"), requiresLeader: true),
            ];
            var calls = new List<LabCall>();

            var hiccup = lab.SilenceAsync(2);
            while (!hiccup.IsCompleted)
            {
                calls.Add(await lab.OpenAsync(lab.Sick, Get));
                calls.Add(await lab.OpenAsync(lab.Healthy, KeyRequests.Put("other", "v"), requiresLeader: true));
                await lab.SleepAsync(0.45);
            }

            Assert.All(await Task.WhenAll(calls.Select(call => call.End)), Assert.Null);
            await lab.SleepAsync(5);
            Assert.All(watches, watch => Assert.Equal((false, 1), (watch.End.IsCompleted, watch.Responses.Count)));
        });

    [Theory]
    [InlineData(300)]
    [InlineData(1000)]
    public void A_member_that_stays_stuck_ends_its_watches_within_ten_timeouts(int timeoutMs) =>
        SickLab.Run(timeoutMs, async lab =>
        {
            var watch = await lab.OpenAsync(lab.Sick, Watch("k"));

            lab.Hold(lab.Sick);
            await lab.PutAsync("k");
            await lab.UntilAsync(() => watch.End.IsCompleted, 10 * timeoutMs / 1000.0);

            Assert.Equal(Elsewhere, (await watch.End)?.Message);
        });

    [Theory]
    [InlineData(300, false)]
    [InlineData(1000, false)]
    [InlineData(1000, true)]
    public void A_watch_that_returns_to_its_cut_off_member_may_try_another_one(int timeoutMs, bool leads) =>
        SickLab.Run(timeoutMs, async lab =>
        {
            var member = leads ? lab.Leader : lab.Sick;
            var watch = await lab.OpenAsync(member, Watch("k"), requiresLeader: true);
            await lab.SleepAsync(1);
            var hosts = lab.Cluster.Servers.ToLookup(server => server == member, lab.Cluster.HostOf);
            lab.World.Partition(hosts[true], hosts[false]);
            Assert.Equal(Elsewhere, (await watch.End)?.Message);

            var again = await lab.OpenAsync(member, Watch("k"), requiresLeader: true);

            Assert.Equal(Elsewhere, (await again.End)?.Message);
            await lab.SleepAsync(3 * timeoutMs / 1000.0);
            var last = await lab.OpenAsync(member, Watch("k"), requiresLeader: true);
            Assert.Equal(EtcdException.NoLeader().Message, (await last.End)?.Message);
        });

    [Fact]
    public void A_follower_that_advances_gives_old_and_new_watches_what_the_leader_has_compacted() =>
        SickLab.Run(async lab =>
        {
            var from = await lab.PutAsync("other");
            await lab.SleepAsync(1);
            var old = await lab.OpenAsync(lab.Sick, Watch("k"));
            lab.SlowDown(lab.Sick, TimeSpan.FromSeconds(1));
            for (var put = 0; put < 15; put++)
                await lab.PutAsync("other");
            await lab.PutAsync("k");
            var compaction = new CompactionRequest { Revision = await lab.PutAsync("other") };
            Assert.Null(await lab.ErrorOfAsync(lab.Leader, compaction));

            await lab.SleepAsync(8);
            Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, Get));
            var resumed = await lab.OpenAsync(lab.Sick, Watch("k", from));
            await lab.SleepAsync(20);

            Assert.All([old, resumed], watch =>
            {
                Assert.Equal((false, 2), (watch.End.IsCompleted, watch.Responses.Count));
                Assert.Single(((WatchResponse)watch.Responses[1]).Events);
            });
        });

    [Fact]
    public void A_watch_stays_while_one_entry_takes_many_timeouts_to_arrive() => SickLab.Run(async lab =>
    {
        var watch = await lab.OpenAsync(lab.Sick, Watch("k"));
        lab.NarrowLinksOf(lab.Sick);

        Assert.Null(await lab.ErrorOfAsync(lab.Leader, KeyRequests.Put("k", new string('v', 1_000_000))));
        await lab.UntilAsync(() => watch.Responses.Count > 1, 15);

        Assert.Single(((WatchResponse)watch.Responses[1]).Events);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    public void A_restarted_member_holds_its_first_calls_while_it_catches_up(int after) => SickLab.Run(async lab =>
    {
        await lab.RestartSlowlyAsync(seconds: after + 3);
        await lab.SleepAsync(after);

        var errors = await Task.WhenAll(
            lab.ErrorOfAsync(lab.Sick, KeyRequests.Put("k", "v")), lab.ErrorOfAsync(lab.Sick, Get));

        Assert.All(errors, Assert.Null);
    });

    [Fact]
    public void A_first_renewal_leaves_a_restarted_member_before_etcdctl_gives_it_up() => SickLab.Run(async lab =>
    {
        await lab.RestartSlowlyAsync();
        var began = lab.World.Now;

        Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, new LeaseKeepAliveRequest { ID = 7 }));

        Assert.InRange((lab.World.Now - began).TotalSeconds, 0.3, 0.5);
    });

    [Fact]
    public void A_compaction_between_two_polls_costs_no_quiet_watch() => SickLab.Run(async lab =>
    {
        var from = await lab.PutAsync("other") + 1;
        await lab.SleepAsync(0.5);
        lab.Hold(lab.Sick, seconds: 3);
        await lab.PutAsync("other");
        var compaction = new CompactionRequest { Revision = await lab.PutAsync("other") };
        Assert.Null(await lab.ErrorOfAsync(lab.Leader, compaction));
        await lab.SleepAsync(2.3);
        Assert.Equal(KvStatus.Ok, (await PollAsync(lab, from)).Status);

        await lab.UntilAsync(() => lab.Sick.StateMachine.OldestRevision > from, 1);

        Assert.Equal(KvStatus.Ok, (await PollAsync(lab, from)).Status);
        await lab.SleepAsync(2);
        Assert.Equal(KvStatus.Rejected, (await PollAsync(lab, from)).Status);
    });

    [Fact]
    public void A_change_between_two_polls_reaches_the_watch() => SickLab.Run(async lab =>
    {
        var from = await lab.PutAsync("other") + 1;
        await lab.SleepAsync(0.5);
        lab.Hold(lab.Sick, seconds: 3);
        var changed = await lab.PutAsync("k");
        await lab.SleepAsync(2.3);
        Assert.Empty((await PollAsync(lab, from)).Events!.Changes);

        await lab.UntilAsync(() => lab.Sick.StateMachine.Revision >= changed, 1);

        Assert.Equal(changed, Assert.Single((await PollAsync(lab, from)).Events!.Changes).Revision);
    });

    [Fact]
    public void A_refusal_leaves_a_call_with_a_short_deadline_its_time() => SickLab.Run(timeoutMs: 300, async lab =>
    {
        var outage = lab.SilenceAsync(15);
        await lab.SleepAsync(8);
        var began = lab.World.Now;

        var failure = await LabCluster.OnAsync(lab.Sick, () =>
            new LabCall(lab.Cluster.EtcdOf(lab.Sick), Get, login: null, timeout: TimeSpan.FromSeconds(1)).End);

        Assert.Equal(Elsewhere, failure?.Message);
        Assert.InRange((lab.World.Now - began).TotalSeconds, 0.1, 0.3);
        await outage;
    });

    [Fact]
    public void In_an_outage_each_refusal_takes_a_second() => SickLab.Run(async lab =>
    {
        var outage = lab.SilenceAsync(15);
        await lab.SleepAsync(8);

        foreach (var request in new Google.Protobuf.IMessage[] { Watch("k"), Get, KeyRequests.Put("k", "v") })
        {
            var began = lab.World.Now;
            Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, request));
            Assert.InRange((lab.World.Now - began).TotalSeconds, 1, 1.5);
        }

        await outage;
    });

    [Theory]
    [InlineData(7, 2)]
    [InlineData(0, 1)]
    public void A_stop_keeps_the_place_of_a_waiter_that_can_return(long lease, int keys) => SickLab.Run(async lab =>
    {
        await lab.PutAsync("job/holder");
        Assert.Null(await lab.ErrorOfAsync(lab.Leader, new LeaseGrantRequest { ID = 7, TTL = 60 }));
        var waiter = await lab.OpenAsync(lab.Sick, new LockRequest { Name = Bytes("job"), Lease = lease });
        await lab.SleepAsync(1);

        Stop(lab, lab.Sick);

        Assert.Equal("etcdserver: server stopped", (await waiter.End)?.Message);
        var queue = await lab.OpenAsync(lab.Leader, new RangeRequest { Key = Bytes("job/"), RangeEnd = Bytes("job0") });
        Assert.Null(await queue.End);
        Assert.Equal(keys, queue.Responses.OfType<RangeResponse>().Single().Count);
    });

    private static void Stop(SickLab lab, KvServer member) =>
        lab.Cluster.HostOf(member).Post(lab.Cluster.EtcdOf(member).Stop);

    private static WatchRequest Watch(string key, long from = 0) =>
        new() { CreateRequest = new() { Key = Bytes(key), StartRevision = from } };

    private static Task<KvResult> PollAsync(SickLab lab, long from) => LabCluster.OnAsync(lab.Sick, async () =>
    {
        var poll = KvRequest.Watch(KvScan.Of("k"), from, TimeSpan.FromMilliseconds(1));
        return (await lab.Sick.ExecuteAsync(LabCluster.Command(poll))).Result;
    });
}
