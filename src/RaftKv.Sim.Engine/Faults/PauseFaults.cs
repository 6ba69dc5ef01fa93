using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Freezes a server for a while, like a long garbage collection or the migration of a virtual machine.
/// </summary>
internal sealed class PauseFaults(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings)
    : RepeatingFaults(world, settings.PauseEvery, Lanes.Pauses)
{
    protected override void Strike()
    {
        var victim = servers[Choose.Choose("victim", servers.Count)];
        if (!victim.IsRunning || victim.IsPaused)
            return;
        victim.Pause();
        Later(Choose.Exponential("pause", settings.TimeScale * 2), victim.Resume);
    }
}
