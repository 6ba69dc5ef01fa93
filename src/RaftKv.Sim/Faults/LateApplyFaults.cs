using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Keeps a server from applying committed entries for a while, as a long backlog does. It still stores entries, votes
/// and leads, so its state is older than its log says.
/// </summary>
internal sealed class LateApplyFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.LateApplyEvery, Concern.Clock, lane: -4)
{
    protected override void Strike()
    {
        var host = Choose.Choose("server", cluster.Hosts.Count);
        if (cluster.ServerOn(host)?.Replica is not { } replica)
            return;
        var length = Choose.Between("length", configuration.ElectionTimeout / 10, configuration.ElectionTimeout * 3);
        var end = World.Now + length;
        replica.Applier.Delays = () => !IsStopped && World.Now < end;
        EvenLater(length, ((IReplicaLoop)replica).ScheduleTurn);
        World.Scheduler.Record(null, TraceKind.Fault, cluster.Hosts[host].Index, length.Ticks,
            $"{cluster.Hosts[host]} applies no entry for {Seconds.Duration(length)}");
    }
}
