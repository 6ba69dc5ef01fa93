using RaftKv.Consensus;
using RaftKv.CoreRigs;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Parts.Sim;

public sealed class ReplicaChecksTests
{
    /// <summary>
    /// Seed 3004986: the end of a transfer let a group stop and start again in the middle of a turn. The end of this
    /// turn was then taken for a state of the new server.
    /// </summary>
    [Fact]
    public void A_turn_may_end_after_the_server_has_started_again()
    {
        var cluster = TestCluster.Founded(size: 1);
        cluster.Propose(1, "x");
        Assert.NotEqual(LogIndex.Zero, cluster[1].Raft.CommitIndex);
        var checks = new ClusterChecks(1);
        var former = Start(cluster[1].Raft);
        former.Stopped();
        var present = Start(new TestServer(1, 1, cluster[1].Disk.Recover()).Raft);

        former.TurnEnded();

        present.TurnEnded();

        ReplicaChecks Start(Raft raft)
        {
            var observer = new ReplicaChecks(checks, new SimWorld(1).Scheduler, () => new ReplicaState(0));
            observer.Started(raft);
            return observer;
        }
    }
}
