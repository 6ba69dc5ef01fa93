using RaftKv.Client;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;
using Role = RaftKv.Consensus.Role;

namespace RaftKv.Scenarios.Server;

/// <summary>A leader steps down when its successor asks for votes. The successor can still lose the election.</summary>
public sealed class TransferOutcomeTests
{
    [Fact]
    public void The_successor_leads_when_a_transfer_returns() => Run(async (rig, cluster) =>
    {
        await using var clerk = cluster.NewClerk();
        foreach (var successor in cluster.Servers.Concat(cluster.Servers))
        {
            var raft = successor.Replica.Raft;
            var began = rig.Now;

            await clerk.TransferLeadershipAsync(raft.Id.Value);

            Assert.Equal(Role.Leader, raft.Role);
            Assert.InRange(rig.Now - began, TimeSpan.Zero, raft.Options.HeartbeatInterval);
        }
    });

    [Fact]
    public void A_transfer_fails_if_the_successor_loses_its_election() => Run(async (_, cluster) =>
    {
        var successor = cluster.Follower;
        PauseWhenLeaderStepsDown(cluster, [successor]);
        await using var clerk = cluster.NewClerk();

        var failure = await Assert.ThrowsAsync<KvRejectedException>(
            () => clerk.TransferLeadershipAsync(successor.Replica.Raft.Id.Value).AsTask());

        Assert.Contains($"did not take over; {cluster.Leader.Replica.Raft.Id.Name} was elected", failure.Message);
    });

    [Fact]
    public void A_transfer_fails_if_nobody_is_elected() => Run(async (_, cluster) =>
    {
        PauseWhenLeaderStepsDown(cluster, [.. cluster.Servers.Except([cluster.Leader])]);
        await using var clerk = cluster.NewClerk();

        await Assert.ThrowsAsync<ClerkUnavailableException>(
            () => clerk.TransferLeadershipAsync(cluster.Follower.Replica.Raft.Id.Value).AsTask());
    });

    [Fact]
    public void A_transfer_to_any_voter_is_rejected_if_nobody_is_elected() => Run(async (_, cluster) =>
    {
        PauseWhenLeaderStepsDown(cluster, [.. cluster.Servers.Except([cluster.Leader])]);
        await using var clerk = cluster.NewClerk();

        await Fails.WithAsync<KvRejectedException>("no new leader", () => clerk.TransferLeadershipAsync().AsTask());
    });

    [Fact]
    public void A_transfer_succeeds_although_the_successor_hands_back_at_once() => Run(async (rig, cluster) =>
    {
        var leader = cluster.Leader.Replica.Raft;
        var successor = cluster.Follower.Replica;
        var firstTerm = leader.Term;
        successor.Notices.LeaderFound += () => _ = successor.TransferAsync(leader.Id);
        await using var clerk = cluster.NewClerk();

        await clerk.TransferLeadershipAsync(successor.Raft.Id.Value);

        await Task.Delay(leader.Options.HeartbeatInterval, clerk.Time);
        Assert.Equal((Role.Leader, firstTerm.Next.Next), (leader.Role, leader.Term));
    });

    [Fact]
    public void A_transfer_to_an_unknown_node_says_so() => Run(async (_, cluster) =>
    {
        await using var clerk = cluster.NewClerk();

        await Fails.WithAsync<KvRejectedException>("is not a member", () => clerk.TransferLeadershipAsync(9).AsTask());
    });

    [Fact]
    public void A_client_of_etcd_learns_that_the_successor_has_lost() => Run(async (_, cluster) =>
    {
        var leader = cluster.Leader;
        var request = new MoveLeaderRequest { TargetID = cluster.EtcdOf(cluster.Follower).Identity.Self };
        PauseWhenLeaderStepsDown(cluster, [cluster.Follower]);

        var error = await LabCluster.OnAsync(leader, () => cluster.EtcdOf(leader).ErrorOfAsync(request));

        Assert.Contains("etcdserver: request timed out, leader transfer took too long", error);
    });

    private static void PauseWhenLeaderStepsDown(LabCluster cluster, List<KvServer> victims)
    {
        var leader = cluster.Leader.Replica;
        leader.Notices.Changed += Pause;

        void Pause()
        {
            if (leader.Raft.Role == Role.Leader)
                return;
            leader.Notices.Changed -= Pause;
            victims.ForEach(victim => cluster.HostOf(victim).Pause());
        }
    }

    private static void Run(Func<Rig, LabCluster, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3) { HasOwnHosts = true, Etcd = new() };
        await cluster.StartAsync();
        await test(rig, cluster);
    });
}
