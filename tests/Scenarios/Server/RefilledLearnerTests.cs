using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

public sealed class RefilledLearnerTests
{
    [Fact]
    public void An_idle_leader_takes_a_snapshot_for_a_demoted_voter_without_its_directory() => Rig.Run(async rig =>
    {
        var directory = "first";
        var cluster = new LabCluster(rig, 3)
        {
            Adapt = node => node with { Disk = new Subdirectory(node.Disk, directory, () => Task.CompletedTask) },
        };
        await cluster.StartAsync();
        var leader = cluster.Leader.Replica;
        var demoted = cluster.Follower.Replica.Raft.Id;
        await leader.ChangeMembershipAsync([new(MemberChangeKind.Demote, demoted)]);
        await cluster.SettleAsync();
        await cluster.StopAsync(demoted.Value);

        directory = "second";
        cluster.Configure = all => all with { Replica = all.Replica with { FirstStart = FirstStart.Joins } };
        await cluster.StartAsync(demoted.Value);
        var refilled = cluster.Servers.Single(server => server.Replica.Raft.Id == demoted).Replica;
        await rig.UntilAsync(() => refilled.Applied == leader.Applied, 3 * LabCluster.ElectionTimeout);

        Assert.True(refilled.Raft.Snapshot.Index >= leader.Raft.ConfigurationIndex);
    });
}
