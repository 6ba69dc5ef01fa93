using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// Faults in the middle of a command: a crash, a power loss, an error or a full disk, after a drawn number of the
/// disk's operations. Each one is an incident of its own.
/// </summary>
internal sealed class CommandFaults(SimWorld world, int percent)
{
    private const int MostPerProcedure = 100;

    private int _number;

    /// <summary>Whether the last fault was a full disk.</summary>
    public bool IsDiskFull { get; private set; }

    /// <summary>Numbers the faults by their procedure, so that they stay the same when others are removed.</summary>
    public void BeginProcedure(int procedure) => _number = procedure * MostPerProcedure;

    /// <summary>May prepare a fault for the next command on a machine.</summary>
    /// <param name="machine">The machine.</param>
    /// <param name="operations">About how many operations of the disk the command needs.</param>
    /// <returns>Ends the fault.</returns>
    public Action Prepare(Machine machine, int operations)
    {
        var incident = Lanes.Cluster.CommandFaults.Incident(++_number);
        var (choose, faults) = (world.Decisions.Stream(incident), machine.Host.DiskFaults);
        IsDiskFull = false;
        if (choose.Choose("mishap", 100) >= percent
            || !world.Decisions.Incidents.TryBegin(incident, world.Scheduler.NowTicks))
            return static () => { };
        var (left, kind) = (choose.Choose("operation", operations), choose.Choose("kind", 8));
        faults.Operated = () =>
        {
            if (left-- != 0)
                return;
            world.Trace.Incident = incident;
            Strike(machine.Host, kind);
            world.Trace.Incident = null;
        };
        return () =>
        {
            faults.Operated = null;
            faults.Repair();
        };
    }

    private void Strike(SimNode host, int kind)
    {
        var faults = host.DiskFaults;
        if (kind < 4)
        {
            host.Crash(isPowerLoss: kind < 3);
            host.Start();
            return;
        }

        IsDiskFull = kind < 6;
        if (IsDiskFull)
            faults.CapacityBytes = 0;
        else if (kind == 6)
            faults.NextFlushFails = true;
        else
            faults.NextNameOperationFails = true;
        var what = IsDiskFull ? "its disk is full" : $"its next {(kind == 6 ? "flush" : "operation on names")} fails";
        world.Scheduler.Record(null, TraceKind.Fault, host.Index, kind, $"{host}: {what}");
    }
}
