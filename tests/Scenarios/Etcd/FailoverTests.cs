using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Services;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

public sealed class FailoverTests
{
    [Fact]
    public void A_member_accepts_calls_that_require_a_leader_while_it_replaces_a_dead_one()
    {
        var (world, settings) = (new SimWorld(seed: 1), Schedule.Of(1, Benchmarks.Plain).Configuration);
        var (cluster, states) = (new SimCluster(world, settings), new MemberState[settings.Nodes]);
        cluster.ServerStarted += (host, server, _, _) =>
            states[host] = new(server.Replica, server.Node.Time, settings.ElectionTimeout);
        foreach (var host in cluster.Hosts)
            host.Start();
        world.RunFor(settings.ElectionTimeout * 10);
        var leader = cluster.ServerOn(0)!.Replica.Raft.Leader.Value - 1;
        var follower = (leader + 1) % settings.Nodes;

        cluster.Hosts[leader].Crash(isPowerLoss: false);

        Assert.True(world.RunUntil(
            () => cluster.ServerOn(follower)!.Replica.Raft.Leader == NodeId.None, settings.ElectionTimeout / 4));
        Assert.True(states[follower].HasLeader);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_Clerk_finds_the_successor_of_a_hanging_leader_without_a_further_question(ulong seed) => Rig.Run(
        async rig =>
        {
            var cluster = new LabCluster(rig, 3) { HasOwnHosts = true };
            await cluster.StartAsync();
            await using var clerk = cluster.NewClerk();
            await clerk.PutAsync("k", "v");
            var hanging = cluster.Leader;
            cluster.HostOf(hanging).Pause();

            var put = clerk.PutAsync("k", "w").AsTask();

            while (!cluster.Servers.Exists(server => server != hanging && server.Replica.Raft.Role == Role.Leader))
                await rig.SleepAsync(Rig.Ms(1));
            await rig.UntilAsync(() => put.IsCompletedSuccessfully, Rig.Ms(20));
        },
        seed);

    [Fact]
    public void A_write_at_a_follower_goes_straight_to_the_leader_and_leaves_it_when_it_hangs_and_is_replaced()
    {
        var (world, settings) = (new SimWorld(seed: 1), Schedule.Of(1, Benchmarks.Plain).Configuration);
        var (cluster, stores) = (new SimCluster(world, settings), new Store[settings.Nodes]);
        cluster.ServerStarted += (host, server, options, platform) =>
            stores[host] = new(
                server, options, platform, new EtcdLimits(),
                new(server.Replica, platform.Time, settings.ElectionTimeout));
        foreach (var host in cluster.Hosts)
            host.Start();
        world.RunFor(settings.ElectionTimeout * 10);
        var leader = cluster.ServerOn(0)!.Replica.Raft.Leader;
        var follower = leader.Value % settings.Nodes;
        var (raft, store, written) = (cluster.ServerOn(follower)!.Replica.Raft, stores[follower], 0);
        Put();
        Assert.True(world.RunUntil(() => written == 1, settings.ElectionTimeout));
        Assert.Equal(0, store.Clerk.Retries);

        cluster.Hosts[leader.Value - 1].Pause();
        Put();

        Assert.True(world.RunUntil(
            () => raft.Leader != leader && raft.Leader != NodeId.None, settings.ElectionTimeout * 10));
        Assert.True(world.RunUntil(() => written == 2, settings.ElectionTimeout / 4));

        void Put() => cluster.Hosts[follower].Post(async () =>
        {
            await store.ExecuteAsync(KvRequest.Put("k", new byte[1]), CancellationToken.None);
            written++;
        });
    }
}
