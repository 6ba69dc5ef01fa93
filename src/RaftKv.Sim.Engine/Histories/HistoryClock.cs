using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>
/// The times in a history. The checker takes two operations for concurrent if one returns at the time at which the
/// other is called. In virtual time, a client often calls again in the same tick, so this clock counts one tick more
/// then.
/// </summary>
internal sealed class HistoryClock(Scheduler scheduler)
{
    private long _last;
    private long _lastReturn = -1;

    /// <summary>Returns the time of a call. It is later than all earlier returns.</summary>
    public long Call() => _last = Math.Max(scheduler.NowTicks, _lastReturn + 1);

    /// <summary>Returns the time of a return. It is not before any earlier call.</summary>
    public long Return() => _last = _lastReturn = Math.Max(scheduler.NowTicks, _last);
}
