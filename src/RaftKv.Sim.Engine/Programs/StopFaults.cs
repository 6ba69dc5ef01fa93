using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Stops programs as a deployment does: with SIGTERM, and with a kill if the process outlasts its grace period. The
/// program then starts again.
/// </summary>
internal sealed class StopFaults(SimWorld world, IReadOnlyList<ProgramHost> hosts, FaultSettings settings)
    : RepeatingFaults(world, hosts.Count > 0 ? settings.StopEvery : default, Lanes.Services.Stops)
{
    /// <summary>The faults that never keep a seed from being calm.</summary>
    public const FaultKinds Harmless = FaultKinds.Threads | FaultKinds.Pieces;

    private static readonly TimeSpan _meanInterval = TimeSpan.FromSeconds(5);

    /// <summary>Docker's default, and one that cuts an orderly stop short.</summary>
    private static readonly TimeSpan[] _gracePeriods = [TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(1)];

    /// <summary>Adds these faults to half of the seeds. Call it last, so that it changes no other draw.</summary>
    public static FaultSettings AddTo(FaultSettings faults, FaultKinds allowed, IDecisions choose)
    {
        var staysCalm = faults.IsCalm && (allowed & ~(FaultKinds.Stops | Harmless)) != 0;
        var hasStops = allowed.HasFlag(FaultKinds.Stops) && !staysCalm && choose.Choose("stops", 2) == 1;
        return hasStops ? faults with { StopEvery = _meanInterval } : faults;
    }

    protected override void Strike()
    {
        var victim = hosts[Choose.Choose("victim", hosts.Count)];
        var grace = _gracePeriods[Choose.Choose("grace period", _gracePeriods.Length)];
        if (victim.Running is not { Signals.IsTerminating: false } process)
            return;
        World.Scheduler.Record(
            null, TraceKind.Fault, victim.Node.Index, grace.Ticks,
            $"{victim.Node} gets SIGTERM, and has {Seconds.Duration(grace)} to stop");
        process.Signals.Terminate();
        Later(grace, () =>
        {
            if (!process.HasEnded)
                victim.EndGracePeriod();
        });
    }
}
