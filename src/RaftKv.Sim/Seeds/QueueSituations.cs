using RaftKv.Diagnostics;
using RaftKv.Sim.Checks;

namespace RaftKv.Sim.Seeds;

/// <summary>
/// Records the paths that requests take under overload. Bottleneck seeds do not count, so a sweep has to reach each
/// path beside faults and the oracle.
/// </summary>
internal static class QueueSituations
{
    public static void CountIn(Situations situations) => Moments.Listener += moment =>
    {
        if (SituationOf(moment) is { } situation)
            situations.Reach(situation);
    };

    private static Situation? SituationOf(Moment moment) => moment switch
    {
        Moment.WriteWaits => Situation.WriteWaitsBeforeLog,
        Moment.WriteDropped => Situation.WriteDroppedBeforeLog,
        Moment.RequestWaits => Situation.RequestQueued,
        Moment.RequestDropped => Situation.QueuedRequestDropped,
        Moment.RequestRedirected => Situation.QueuedWriteRedirected,
        Moment.RequestPasses => Situation.RequestOnSecondConnection,
        _ => null,
    };
}
