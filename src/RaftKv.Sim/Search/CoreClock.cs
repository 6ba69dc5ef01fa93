namespace RaftKv.Sim.Search;

/// <summary>The monotonic clock of one server. It counts ticks, and true time counts milliseconds.</summary>
internal sealed class CoreClock
{
    private long _ticksAtZero;
    private long _ticksPerMs = TimeSpan.TicksPerMillisecond;

    public long TicksAt(int now) => _ticksAtZero + (now * _ticksPerMs);

    /// <summary>The first true time at which the clock has reached a deadline.</summary>
    public int TimeOf(long deadline) =>
        deadline == long.MaxValue ? int.MaxValue : (int)((deadline - _ticksAtZero + _ticksPerMs - 1) / _ticksPerMs);

    public void SetSpeed(int percent, int now)
    {
        var ticks = TicksAt(now);
        _ticksPerMs = TimeSpan.TicksPerMillisecond * percent / 100;
        _ticksAtZero = ticks - (now * _ticksPerMs);
    }

    public void JumpTo(long deadline, int now)
    {
        if (deadline != long.MaxValue)
            _ticksAtZero += Math.Max(0, deadline - TicksAt(now));
    }
}
