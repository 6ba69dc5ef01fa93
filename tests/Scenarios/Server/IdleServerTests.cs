using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>Servers wake for heartbeats and deadlines, and followers need not wait for either.</summary>
public sealed class IdleServerTests
{
    private static readonly KvRequest _put = KvRequest.Put("k", "v"u8.ToArray());

    [Fact]
    public void An_idle_server_does_not_poll() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1) { HasOwnHosts = true, Etcd = new() };
        await cluster.StartAsync();
        var before = rig.World.Scheduler.EventCount;

        await rig.SleepAsync(TimeSpan.FromMinutes(1));

        // The server looks for stalled connections every 10 s, and has a few deadlines of its own.
        Assert.InRange(rig.World.Scheduler.EventCount - before, 6, 12);
    });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void An_idle_leader_ends_a_lease_in_time(int nodes) => Rig.Run(async rig =>
    {
        var (cluster, clerk) = await StartAsync(rig, nodes);
        var store = cluster.Leader.StateMachine;
        await clerk.ExecuteAsync(KvRequest.GrantLease(TimeSpan.FromSeconds(7)));

        await rig.SleepAsync(TimeSpan.FromSeconds(6.9));
        Assert.NotEqual(long.MaxValue, store.NextLeaseDueMs);
        await rig.SleepAsync(TimeSpan.FromSeconds(0.2));
        Assert.Equal(long.MaxValue, store.NextLeaseDueMs);
    });

    [Fact]
    public void An_idle_cluster_only_exchanges_heartbeats() => Rig.Run(async rig =>
    {
        var (cluster, _) = await StartAsync(rig, nodes: 3);
        var raft = cluster.Leader.Replica.Raft;
        var (entries, messages) = (raft.LastIndex, rig.World.Network.MessageCount);
        rig.Lines.Clear();

        await rig.SleepAsync(raft.Options.HeartbeatInterval * 100);

        Assert.InRange(rig.World.Network.MessageCount - messages, 390, 420);
        Assert.Equal(entries, raft.LastIndex);
        Assert.Empty(rig.Lines);
    });

    [Fact]
    public void An_election_adds_little_to_a_lease_that_an_idle_leader_has_kept() => Rig.Run(async rig =>
    {
        var (cluster, clerk) = await StartAsync(rig, nodes: 3);
        await clerk.ExecuteAsync(KvRequest.GrantLease(TimeSpan.FromSeconds(20)));
        await clerk.DisposeAsync();
        await rig.SleepAsync(TimeSpan.FromSeconds(15));
        var leader = cluster.Leader;

        await LabCluster.OnAsync(leader, () => leader.Replica.TransferAsync());

        await rig.UntilAsync(() => leader.StateMachine.LeaseCount == 0, TimeSpan.FromSeconds(8));
    });

    [Fact]
    public void A_read_that_waits_for_entries_ends_when_the_follower_loses_its_leader() => Rig.Run(async rig =>
    {
        var (cluster, clerk) = await StartAsync(rig, nodes: 3, configure: options => options with
        {
            Replica = options.Replica with { Raft = options.Replica.Raft with { MaxInflightAppends = 1 } },
        });
        var server = cluster.Follower;
        var follower = cluster.HostOf(server);
        await clerk.ExecuteAsync(_put);
        await rig.SleepAsync(TimeSpan.FromMilliseconds(100));
        // The follower does not acknowledge the first write, so the leader does not send it the second.
        follower.DiskFaults.HangsUntilTicks = (rig.World.Now + TimeSpan.FromMilliseconds(200)).Ticks;
        await clerk.ExecuteAsync(_put);
        await clerk.ExecuteAsync(_put);
        var read = LabCluster.OnAsync(server, () => server.Replica.ReadAsync());
        await rig.SleepAsync(TimeSpan.FromMilliseconds(20));
        Assert.False(read.IsCompleted);

        rig.World.Partition([follower], rig.World.Nodes.Except([follower]));

        Assert.Equal(ReadStatus.NoLeader, (await read).Status);
    });

    [Fact]
    public void An_idle_leader_forgets_old_history_in_time() => Rig.Run(async rig =>
    {
        var period = TimeSpan.FromSeconds(20);
        var (cluster, clerk) = await StartAsync(
            rig, nodes: 1, configure: options => options with { KeyValue = new() { KeepHistoryFor = period } });
        var store = cluster.Servers[0].StateMachine;
        await clerk.ExecuteAsync(_put);
        var revision = (await clerk.ExecuteAsync(_put)).Revision;

        await rig.SleepAsync(period * 0.99);
        Assert.True(store.OldestRevision < revision);
        await rig.SleepAsync(period * 0.12);
        Assert.Equal(revision, store.OldestRevision);
    });

    [Fact]
    public void A_follower_without_an_etcd_port_applies_a_write_before_the_next_heartbeat() => Rig.Run(async rig =>
    {
        var (cluster, clerk) = await StartAsync(rig, nodes: 3);
        var follower = cluster.Follower.StateMachine;
        for (var write = 0; write < 5; write++)
        {
            var revision = (await clerk.ExecuteAsync(_put)).Revision;

            await rig.UntilAsync(() => follower.Revision == revision, TimeSpan.FromMilliseconds(5));
        }
    });

    [Fact]
    public void A_slow_follower_learns_of_a_new_leaders_commit_before_the_next_heartbeat() => Rig.Run(async rig =>
    {
        var (cluster, _) = await StartAsync(rig, nodes: 3);
        var (leader, successor) = (cluster.Leader, cluster.Follower);
        var slow = cluster.Servers.Except([leader, successor]).Single();
        var link = rig.World.Network.Link(cluster.HostOf(slow).Index, cluster.HostOf(successor).Index);
        link.ExtraLatency = TimeSpan.FromMilliseconds(4);
        var replica = leader.Replica;
        var firstOfSuccessor = replica.Raft.LastIndex.Next;

        cluster.HostOf(leader).Post(() => _ = replica.TransferAsync(successor.Replica.Raft.Id));

        await rig.UntilAsync(() => slow.Replica.Applied >= firstOfSuccessor, TimeSpan.FromMilliseconds(30));
    });

    [Fact]
    public void A_commit_costs_one_notice_for_each_follower() => Rig.Run(async rig =>
    {
        var (cluster, clerk) = await StartAsync(rig, nodes: 3);
        await clerk.ExecuteAsync(_put);
        var second = TimeSpan.FromSeconds(1);
        var before = rig.World.Network.MessageCount;
        await rig.SleepAsync(second);
        var afterWrite = rig.World.Network.MessageCount - before;
        before = rig.World.Network.MessageCount;
        await rig.SleepAsync(second);
        var idle = rig.World.Network.MessageCount - before;

        // A notice and its reply for each follower. A round of heartbeats may fall into either second.
        Assert.InRange(afterWrite - idle, 0, 4 + 4);
    });

    [Fact]
    public void A_renewal_costs_no_notice() => Rig.Run(async rig =>
    {
        var (cluster, clerk) = await StartAsync(rig, nodes: 3);
        await clerk.ExecuteAsync(KvRequest.GrantLease(TimeSpan.FromHours(1), id: 7));

        var ofPuts = await CountMessagesAsync(_put);
        var ofRenewals = await CountMessagesAsync(KvRequest.RenewLease(7));

        // Each saves two notices and their replies. One more round of heartbeats may fall into either count.
        Assert.InRange(ofPuts - ofRenewals, (10 * 4) - 4, (10 * 4) + 4);
        await rig.SleepAsync(cluster.Leader.Replica.Raft.Options.HeartbeatInterval * 2);
        Assert.All(cluster.Servers, server => Assert.Equal(cluster.Leader.Replica.Applied, server.Replica.Applied));

        async Task<long> CountMessagesAsync(KvRequest request)
        {
            await rig.SleepAsync(TimeSpan.FromMilliseconds(20));
            var before = rig.World.Network.MessageCount;
            for (var i = 0; i < 10; i++)
            {
                await clerk.ExecuteAsync(request);
                await rig.SleepAsync(TimeSpan.FromMilliseconds(20));
            }

            return rig.World.Network.MessageCount - before;
        }
    });

    [Fact]
    public void Followers_get_the_notice_of_a_put_that_renewals_follow() => Rig.Run(async rig =>
    {
        var (cluster, clerk) = await StartAsync(rig, nodes: 3);
        await clerk.ExecuteAsync(KvRequest.GrantLease(TimeSpan.FromHours(1), id: 7));
        var renewal = KvRequest.RenewLease(7);

        for (var round = 0; round < 10; round++)
        {
            KvRequest[] together = [renewal, _put, renewal, renewal];
            await Task.WhenAll(together.Select(request => clerk.ExecuteAsync(request).AsTask()));
            await rig.SleepAsync(TimeSpan.FromMilliseconds(20));

            var revision = cluster.Leader.StateMachine.Revision;
            Assert.All(cluster.Servers, server => Assert.Equal(revision, server.StateMachine.Revision));
        }
    });

    private static async Task<(LabCluster Cluster, Clerk Clerk)> StartAsync(
        Rig rig, int nodes, Func<KvServerOptions, KvServerOptions>? configure = null)
    {
        var cluster = new LabCluster(rig, nodes) { HasOwnHosts = true, Configure = configure ?? (same => same) };
        await cluster.StartAsync();
        return (cluster, cluster.NewClerk());
    }
}
