using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Lets all clients pause at once, while the faults go on. Then the logs stay equal, so a server that was cut off can
/// win an election, and no write repairs what a server has missed.
/// </summary>
internal sealed class IdleStretches(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.Workload.IdleEvery, Lanes.Cluster.IdleStretches)
{
    protected override void Strike()
    {
        var length = Choose.Between("length", configuration.ElectionTimeout * 2, configuration.ElectionTimeout * 6);
        cluster.ClientsPauseUntil = World.Now + length;
        World.Scheduler.Record(
            null, TraceKind.Fault, 0, length.Ticks, $"the clients begin nothing for {Seconds.Duration(length)}");
    }
}
