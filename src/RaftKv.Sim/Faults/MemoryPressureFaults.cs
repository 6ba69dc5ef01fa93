using RaftKv.Scheduling;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>Takes the memory of a node's values for a while, as a large answer does.</summary>
internal sealed class MemoryPressureFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.Storage.MemoryPressureEvery, Lanes.Cluster.MemoryPressure)
{
    protected override void Strike()
    {
        var machine = cluster.Machines[Choose.Choose("server", cluster.Hosts.Count)];
        if (machine.Node is not { Options.KeyValue.ValueMemory.Account: { LimitBytes: > 0 } account } node)
            return;
        var bytes = account.LimitBytes / Swarm.Pick(Choose, "part", 2, 4);
        var length = Choose.Between("length", TimeSpan.Zero, configuration.ElectionTimeout);
        account.Add(MemoryUse.Answers, bytes);
        if (account.BytesOf(MemoryUse.Values) > account.ValueCapacityBytes)
            cluster.Situations.Reach(Situation.ValuesGiveWay);
        node.Server.Evictor!.Schedule();
        EvenLater(length, () => account.Add(MemoryUse.Answers, -bytes));
        World.Scheduler.Record(null, TraceKind.Fault, machine.Host.Index, length.Ticks,
            $"the values of {machine.Host} have less memory for {Seconds.Duration(length)}");
    }
}
