using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Lets the disk fail in the middle of a start. An error at a random time nearly always hits the first operation.
/// </summary>
internal sealed class StartFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : FaultInjector(world, Lanes.Cluster.StartErrors)
{
    /// <summary>The most operations that a start has needed so far.</summary>
    private int _longestStart = 20;

    public override void Start()
    {
        if (!configuration.FailsStarts)
            return;
        foreach (var machine in cluster.Machines)
            Watch(machine);
        cluster.MachineAdded += Watch;
    }

    private void Watch(Machine machine)
    {
        var generation = machine.Host.Generation;
        var operations = 0;
        var target = 0;
        machine.Host.DiskFaults.Operated += () =>
        {
            if (IsStopped || machine.Node is not null)
                return;
            if (generation != machine.Host.Generation)
            {
                generation = machine.Host.Generation;
                operations = 0;
                // Half of the targets lie beyond the end of the start.
                target = Choose.Choose("operation", 2 * _longestStart);
            }

            operations++;
            _longestStart = Math.Max(_longestStart, operations);
            if (operations == target)
                Begin(() => FailNextOperation(machine.Host, target));
        };
    }

    private void FailNextOperation(SimNode host, int operations)
    {
        World.Scheduler.Record(
            null, TraceKind.Fault, host.Index, 0, $"{host}: its disk fails after {operations} operations of its start");
        // A single error shows a start that goes on without the data. A second one would stop it.
        switch (Choose.Choose("disk error", 6))
        {
            case 0:
                host.DiskFaults.NextNameOperationFails = true;
                break;
            case 1:
                host.DiskFaults.NextWriteFails = true;
                break;
            case 2 when configuration.Faults.FailsFlushes:
                host.DiskFaults.NextFlushFails = true;
                break;
            default:
                host.DiskFaults.NextReadFails = true;
                break;
        }
    }
}
