using RaftKv.Consensus;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Damages the log of one server, or destroys its disk, once. A server with a damaged log repairs itself. A server with
/// an empty disk must refuse to start. Then it is started as a new server under its old id, and must not vote (see
/// <see cref="SimCluster.LoseDisk"/>). An administrator replaces it with a new server, and retries each step until it
/// succeeds.
/// </summary>
internal sealed class DiskLossFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : FaultInjector(world, Concern.Disk, lane: -2)
{
    public override void Start()
    {
        if (configuration.ClusterFaults.DiskLossAfter > TimeSpan.Zero)
            Later(Choose.Exponential("disk loss", configuration.ClusterFaults.DiskLossAfter), () => Begin(Strike));
    }

    private void Strike()
    {
        var victim = Choose.Choose("victim", configuration.Nodes);
        if (!(configuration.ClusterFaults.DamagesLog ? cluster.DamageLog(victim, Choose) : cluster.LoseDisk(victim)))
        {
            Later(configuration.ClusterFaults.DiskLossAfter, Strike);
            return;
        }

        if (configuration.ClusterFaults.DamagesLog)
            return;
        World.Scheduler.Record(null, TraceKind.Fault, victim, 0, $"{cluster.Hosts[victim]} has lost its disk");
        if (cluster.AddServer() is { } successor)
            Replace(new NodeId(victim + 1), successor);
    }

    /// <summary>Takes the next step, also after the faults have ended, because this is a repair.</summary>
    private void Replace(NodeId lost, Member successor)
    {
        if (cluster.Leader(Choose) is { } leader)
        {
            if (NextStep(leader.Replica.Raft, lost, successor) is { } change)
                cluster.ChangeMembership(leader, [change]);
            else if (leader.Replica.Raft.ConfigurationIndex <= leader.Replica.Raft.CommitIndex)
                return;
        }

        EvenLater(configuration.ElectionTimeout * 2, () => Replace(lost, successor));
    }

    private static MemberChange? NextStep(Raft raft, NodeId lost, Member successor)
    {
        if (raft.Configuration.Find(successor.Id) is not { } member)
            return new(MemberChangeKind.AddLearner, successor.Id, successor.Address);
        if (member.Role == MemberRole.Learner)
            return new(MemberChangeKind.Promote, successor.Id);
        return raft.Configuration.Find(lost) is null ? null : new(MemberChangeKind.Remove, lost);
    }
}
