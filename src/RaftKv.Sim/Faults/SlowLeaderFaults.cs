using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Keeps a leader from applying entries for a long time, once in a seed without other faults. Its heartbeats go on, so
/// no election helps. It must hand over to a voter by itself, even if a learner is the fastest member.
/// </summary>
internal sealed class SlowLeaderFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : FaultInjector(world, Lanes.Cluster.SlowLeader)
{
    private const string Property = "a slow leader hands over";

    // In election time-outs. A successor may need too long to catch up, so this allows for a second attempt.
    private const int Patience = 16;

    public override void Start()
    {
        if (configuration.ClusterFaults.SlowLeaderAfter is { Ticks: > 0 } delay)
            Later(delay, () => Begin(Strike));
    }

    private void Strike()
    {
        if (cluster.Leader(Choose) is not { Server.Replica: var replica } leader)
            return;
        var lags = false;
        var patience = configuration.ElectionTimeout * Patience;
        var demand = InThisIncident(() => Later(patience, () => DemandSuccessor(leader, patience)));
        replica.Applier.MayApply = _ =>
        {
            if (!lags)
                demand();
            lags = true;
            return IsStopped;
        };
        var length = configuration.Faults.Duration - World.Now;
        World.Scheduler.Record(
            null, TraceKind.Fault, leader.Host.Index, length.Ticks,
            $"{leader.Host} applies no entry for {Seconds.Duration(length)}");
        // The faults have ended by then, so this turn applies the entries.
        EvenLater(length + configuration.Faults.Latency, ((IReplicaLoop)replica).ScheduleTurn);
    }

    private void DemandSuccessor(Machine slow, TimeSpan lag)
    {
        if (cluster.Current.LeaderOf(0) is not var (leader, _) || leader == slow || !KnownCluster.IsVoter(leader))
            World.Fail(Property, $"{slow.Host} has lagged for {Seconds.Duration(lag)}, but no other voter leads");
    }
}
