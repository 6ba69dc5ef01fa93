using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

public sealed class VersionPausesTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_another_cluster_may_repeat_a_check_at_the_same_address_and_term(bool isAnotherCluster)
    {
        var judged = new SimWorld(1);
        var pauses = new VersionPauses(judged, new Situations());

        Rig.Run(async rig =>
        {
            var cluster = new LabCluster(rig, 1);
            await cluster.StartAsync();
            var term = cluster.Leader.Replica.Raft.Term;
            await CheckAsync(cluster.Leader);
            if (isAnotherCluster)
            {
                await cluster.StopAsync(1);
                cluster = new LabCluster(rig, 1) { Adapt = platform => platform with { Disk = rig.NewDisk() } };
                await cluster.StartAsync();
            }

            Assert.Equal(term, cluster.Leader.Replica.Raft.Term);
            await CheckAsync(cluster.Leader);
        });

        Assert.Equal(isAnotherCluster, judged.Failure is null);

        Task CheckAsync(KvServer leader) => pauses.RunAsync(
            () => pauses.Note(new VersionWork(new HostedVersion(2, ""), IsCheck: true)), leader, Rig.Moment);
    }
}
