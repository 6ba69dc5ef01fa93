using RaftKv.Consensus;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Scenarios.Replicas;

/// <summary>Servers wake for heartbeats and deadlines, and followers need not wait for either.</summary>
public sealed class IdleServerTests
{
    private static readonly KvRequest _put = KvRequest.Put("k", "v"u8.ToArray());

    [Fact]
    public void An_idle_server_does_not_poll()
    {
        var cluster = new QuietCluster(nodes: 1, hasEtcd: true);
        var before = cluster.World.Scheduler.EventCount;

        cluster.World.RunFor(TimeSpan.FromMinutes(1));

        // The server looks for stalled connections every 10 s, and has a few deadlines of its own.
        Assert.InRange(cluster.World.Scheduler.EventCount - before, 6, 12);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void An_idle_leader_ends_a_lease_in_time(int nodes)
    {
        var cluster = new QuietCluster(nodes);
        var store = cluster.Servers[cluster.Leader].StateMachine;
        cluster.Run(clerk => clerk.ExecuteAsync(KvRequest.GrantLease(TimeSpan.FromSeconds(7))).AsTask());

        cluster.World.RunFor(TimeSpan.FromSeconds(6.9));
        Assert.NotEqual(long.MaxValue, store.NextLeaseDueMs);
        cluster.World.RunFor(TimeSpan.FromSeconds(0.2));
        Assert.Equal(long.MaxValue, store.NextLeaseDueMs);
    }

    [Fact]
    public void A_read_that_waits_for_entries_ends_when_the_follower_loses_its_leader()
    {
        var cluster = new QuietCluster(nodes: 3, configure: options => options with
        {
            Replica = options.Replica with { Raft = options.Replica.Raft with { MaxInflightAppends = 1 } },
        });
        var (world, replica) = (cluster.World, cluster.Servers[cluster.Follower].Replica);
        var follower = world.Nodes[cluster.Follower];
        cluster.Run(clerk => clerk.ExecuteAsync(_put).AsTask());
        world.RunFor(TimeSpan.FromMilliseconds(100));
        // The follower does not acknowledge the first write, so the leader does not send it the second.
        follower.DiskFaults.HangsUntilTicks = (world.Now + TimeSpan.FromMilliseconds(200)).Ticks;
        cluster.Run(clerk => clerk.ExecuteAsync(_put).AsTask());
        cluster.Run(clerk => clerk.ExecuteAsync(_put).AsTask());
        var read = cluster.Run(follower, () => Task.FromResult(replica.ReadAsync()));
        world.RunFor(TimeSpan.FromMilliseconds(20));
        Assert.False(read.IsCompleted);

        world.Partition([follower], world.Nodes.Except([follower]));

        Assert.Equal(ReadStatus.NoLeader, cluster.Run(follower, () => read).Status);
    }

    [Fact]
    public void An_idle_leader_forgets_old_history_in_time()
    {
        var period = TimeSpan.FromSeconds(20);
        var cluster = new QuietCluster(
            nodes: 1, configure: options => options with { KeyValue = new() { KeepHistoryFor = period } });
        var store = cluster.Servers[0].StateMachine;
        cluster.Run(clerk => clerk.ExecuteAsync(_put).AsTask());
        var revision = cluster.Run(clerk => clerk.ExecuteAsync(_put).AsTask()).Revision;

        cluster.World.RunFor(period * 0.99);
        Assert.True(store.OldestRevision < revision);
        cluster.World.RunFor(period * 0.12);
        Assert.Equal(revision, store.OldestRevision);
    }

    [Fact]
    public void A_follower_without_an_etcd_port_applies_the_last_write_long_before_the_next_heartbeat()
    {
        var cluster = new QuietCluster(nodes: 3);
        var follower = cluster.Servers[cluster.Follower].StateMachine;
        for (var write = 0; write < 5; write++)
        {
            var revision = cluster.Run(clerk => clerk.ExecuteAsync(_put).AsTask()).Revision;

            Assert.True(cluster.World.RunUntil(() => follower.Revision == revision, TimeSpan.FromMilliseconds(5)));
        }
    }

    [Fact]
    public void A_follower_that_answers_a_new_leader_late_learns_of_its_commit_before_the_next_heartbeat()
    {
        var cluster = new QuietCluster(nodes: 3);
        var (leader, successor) = (cluster.Leader, cluster.Follower);
        var slow = 3 - leader - successor;
        var hosts = cluster.World.Nodes;
        var link = cluster.World.Network.Link(hosts[slow].Index, hosts[successor].Index);
        link.ExtraLatency = TimeSpan.FromMilliseconds(4);
        var replica = cluster.Servers[leader].Replica;
        var firstOfSuccessor = replica.Raft.LastIndex.Next;

        hosts[leader].Post(() => _ = replica.TransferAsync(new NodeId(successor + 1)));

        Assert.True(cluster.World.RunUntil(
            () => cluster.Servers[slow].Replica.Applied >= firstOfSuccessor, TimeSpan.FromMilliseconds(30)));
    }

    [Fact]
    public void A_commit_costs_one_notice_for_each_follower()
    {
        var cluster = new QuietCluster(nodes: 3);
        cluster.Run(clerk => clerk.ExecuteAsync(_put).AsTask());
        var second = TimeSpan.FromSeconds(1);
        var before = cluster.World.Network.MessageCount;
        cluster.World.RunFor(second);
        var afterWrite = cluster.World.Network.MessageCount - before;
        before = cluster.World.Network.MessageCount;
        cluster.World.RunFor(second);
        var idle = cluster.World.Network.MessageCount - before;

        // A notice and its reply for each follower. A round of heartbeats may fall into either second.
        Assert.InRange(afterWrite - idle, 0, 4 + 4);
    }
}
