using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Makes the flushes of all hosts hang, and then cuts their power. A program that answers before its flush has ended
/// loses data here. An ordinary power loss would have to hit several hosts within the same millisecond.
/// </summary>
internal sealed class OutageFaults(SimWorld world, IReadOnlyList<SimNode> hosts, FaultSettings settings)
    : RepeatingFaults(
        world, settings.PowerLossPercent > 0 ? settings.CrashEvery * 2 : default, Lanes.Services.Outages)
{
    protected override void Strike()
    {
        var hang = Choose.Between("length of the hang", TimeSpan.Zero, settings.TimeScale);
        // One tick longer, so that the power fails first.
        var until = World.Scheduler.NowTicks + hang.Ticks + 1;
        foreach (var host in hosts)
            host.DiskFaults.FlushesHangUntilTicks = until;
        World.Scheduler.Record(null, TraceKind.Fault, 0, hang.Ticks, $"all flushes hang for {Seconds.Duration(hang)}");
        Later(hang, CutPower);
    }

    private void CutPower()
    {
        foreach (var host in hosts.Where(host => host.IsRunning))
        {
            host.Crash(isPowerLoss: true);
            Later(Choose.Exponential("downtime", settings.TimeScale), host.StartIfDown);
        }
    }
}
