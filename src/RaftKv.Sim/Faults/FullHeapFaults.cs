using RaftKv.Scheduling;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>Fills a node's heap for a while with objects that its account of memory does not know.</summary>
internal sealed class FullHeapFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.FullHeapEvery, Concern.Clock, lane: -40)
{
    // A machine is listed once for each fault that fills its heap.
    private readonly List<Machine> _full = [];

    /// <summary>Fills a heap, and lets the node notice that in its next turn.</summary>
    /// <param name="machine">A machine whose node runs.</param>
    /// <param name="length">The time for which the heap is full.</param>
    /// <param name="fillsAccount">Whether other requests fill it, so that even small work has no room.</param>
    public void FillAtOnce(Machine machine, TimeSpan length, bool fillsAccount)
    {
        if (machine.Server?.Node is not { Memory.LimitBytes: > 0 } node)
            return;
        var end = World.Now + length;
        var requests = new MemoryHold(node.Memory, MemoryUse.Requests);
        World.After(length, requests.Dispose);
        Fill(machine, node.Memory, length);
        machine.Host.Post(() =>
        {
            node.Heap.Measure();
            if (fillsAccount && World.Now < end)
                requests.Resize(node.Memory.LimitBytes);
        });
    }

    protected override void Strike()
    {
        var machine = cluster.Machines[Choose.Choose("server", cluster.Hosts.Count)];
        if (machine.Server?.Node.Memory is not { LimitBytes: > 0 } account)
            return;
        var length = Choose.Between("length", configuration.ElectionTimeout, configuration.ElectionTimeout * 3);
        Fill(machine, account, length);
        World.Scheduler.Record(null, TraceKind.Fault, machine.Host.Index, length.Ticks,
            $"the heap of {machine.Host} is full for {Seconds.Duration(length)}");
    }

    private void Fill(Machine machine, MemoryAccount account, TimeSpan length)
    {
        _full.Add(machine);
        machine.LiveHeapBytes = account.LimitBytes;
        EvenLater(length, () =>
        {
            _full.Remove(machine);
            if (!_full.Contains(machine))
                machine.LiveHeapBytes = 0;
        });
    }
}
