using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Keeps a leader from applying entries until the faults end. Only the schedules of releases up to 0.7.0 ask for it:
/// in a sweep, this is one of the <see cref="MinorityFaults"/>.
/// </summary>
internal sealed class SlowLeaderFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : FaultInjector(world, Lanes.Cluster.SlowLeader)
{
    public override void Start()
    {
        if (configuration.ClusterFaults.SlowLeaderAfter is { Ticks: > 0 } delay)
            Later(delay, () => Begin(Strike));
    }

    private void Strike()
    {
        if (cluster.Leader(Choose) is not { Server.Replica: var replica } leader)
            return;
        replica.HoldEntries(() => IsStopped);
        var length = configuration.Faults.Duration - World.Now;
        World.Scheduler.Record(
            null, TraceKind.Fault, leader.Host.Index, length.Ticks,
            $"{leader.Host} applies no entry for {Seconds.Duration(length)}");
        // The faults have ended by then, so this turn applies the entries.
        EvenLater(length + configuration.Faults.Latency, ((IReplicaLoop)replica).ScheduleTurn);
    }
}
