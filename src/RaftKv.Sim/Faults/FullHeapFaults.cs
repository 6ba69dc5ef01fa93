using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>Fills a node's heap for a while with objects that its account of memory does not know.</summary>
internal sealed class FullHeapFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.FullHeapEvery, Concern.Clock, lane: -40)
{
    protected override void Strike()
    {
        var machine = cluster.Machines[Choose.Choose("server", cluster.Hosts.Count)];
        if (machine.Server?.Node.Memory is not { LimitBytes: > 0 } account)
            return;
        var length = Choose.Between("length", configuration.ElectionTimeout, configuration.ElectionTimeout * 3);
        machine.LiveHeapBytes = account.LimitBytes;
        EvenLater(length, () => machine.LiveHeapBytes = 0);
        World.Scheduler.Record(null, TraceKind.Fault, machine.Host.Index, length.Ticks,
            $"the heap of {machine.Host} is full for {Seconds.Duration(length)}");
    }
}
