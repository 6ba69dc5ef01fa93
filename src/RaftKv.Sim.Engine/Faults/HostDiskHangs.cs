using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>Makes the disk of a host hang for a while: no operation fails, and none completes.</summary>
internal sealed class HostDiskHangs(SimWorld world, IReadOnlyList<SimNode> hosts, FaultSettings settings)
    : RepeatingFaults(world, settings.DiskHangEvery, Lanes.DiskHangs)
{
    protected override void Strike()
    {
        var host = hosts[Choose.Choose("victim", hosts.Count)];
        var length = Choose.Exponential("length of the hang", settings.TimeScale * 2);
        host.DiskFaults.HangsUntilTicks = World.Scheduler.NowTicks + length.Ticks;
        World.Scheduler.Record(
            null, TraceKind.Fault, host.Index, length.Ticks, $"{host}: its disk hangs for {Seconds.Duration(length)}");
    }
}
