using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Crashes one, several or all servers at once, and starts them again later. The crash of a process keeps the page
/// cache. A power loss loses any subset of the writes that were not flushed.
/// </summary>
internal sealed class CrashFaults(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings)
    : RepeatingFaults(world, settings.CrashEvery, Lanes.Crashes)
{
    protected override void Strike()
    {
        var victims = Choose.Choose("how many", 10) switch
        {
            9 => servers.Count,
            8 => 1 + Choose.Choose("several", servers.Count),
            _ => 1,
        };
        var first = Choose.Choose("victim", servers.Count);
        var isPowerLoss = Choose.Choose("power loss", 100) >= 100 - settings.PowerLossPercent;
        for (var i = 0; i < victims; i++)
        {
            var victim = servers[(first + i) % servers.Count];
            if (!victim.IsRunning)
                continue;
            victim.Crash(isPowerLoss);
            // Some servers are back before the messages from before the crash arrive.
            var downtime = Choose.Choose("bounce", 4) == 3 ? settings.Latency : settings.TimeScale * 2;
            Later(Choose.Exponential("downtime", downtime), victim.StartIfDown);
        }
    }
}
