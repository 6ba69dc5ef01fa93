using RaftKv.Scheduling;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>Fills a node's heap for a while with objects that its account of memory does not know.</summary>
internal sealed class FullHeapFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.FullHeapEvery, Lanes.Cluster.FullHeap)
{
    /// <summary>A node that runs must notice within so many election time-outs that its heap is free again.</summary>
    private const int TimeoutsToNotice = 4;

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
        Fill(machine, node.Memory, length, fillsAccount);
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
        Fill(machine, account, length, fillsAccount: false);
        World.Scheduler.Record(null, TraceKind.Fault, machine.Host.Index, length.Ticks,
            $"the heap of {machine.Host} is full for {Seconds.Duration(length)}");
    }

    private void Fill(Machine machine, MemoryAccount account, TimeSpan length, bool fillsAccount)
    {
        var shortage = new Shortage(World.Now.Ticks, fillsAccount);
        machine.Shortages.Add(shortage);
        World.After(length + (configuration.ElectionTimeout * TimeoutsToNotice), () => End(machine, shortage));
        _full.Add(machine);
        machine.LiveHeapBytes = account.LimitBytes;
        EvenLater(length, () =>
        {
            _full.Remove(machine);
            if (!_full.Contains(machine))
                machine.LiveHeapBytes = 0;
        });
    }

    /// <summary>A paused node notices nothing, so the shortage lasts until its next turn.</summary>
    private void End(Machine machine, Shortage shortage)
    {
        if (machine.Host.IsRunning)
            machine.Host.Post(() => shortage.UntilTicks = World.Now.Ticks);
        else
            shortage.UntilTicks = World.Now.Ticks;
    }
}
