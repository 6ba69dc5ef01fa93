namespace RaftKv.Sim.World;

/// <summary>
/// The clocks of a node. The monotonic clock starts at a random value, runs at its own rate and never goes back. The
/// wall clock runs at the same rate, but may be wrong and may jump. Timers use the monotonic clock.
/// </summary>
public sealed class SimTime : TimeProvider
{
    private readonly Scheduler _scheduler;
    private readonly LinkedList<SimTimer> _armed = new();
    private SimLoop? _loop;
    private long _originTicks;
    private long _wallOffsetTicks;
    private int _rateNumerator = 1;
    private int _rateDenominator = 1;
    private long _rateSinceTicks;
    private long _elapsedAtRateChange;

    internal SimTime(Scheduler scheduler) => _scheduler = scheduler;

    /// <inheritdoc/>
    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <inheritdoc/>
    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    /// <summary>The scheduler of the node's world.</summary>
    internal Scheduler Scheduler => _scheduler;

    /// <summary>The time that a correct wall clock shows at the start of the world.</summary>
    internal DateTimeOffset Epoch { get; set; } = new(2000, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>The number of timers that will fire.</summary>
    internal int ArmedTimers => _armed.Count;

    /// <summary>How far the wall clock is ahead of true time.</summary>
    internal TimeSpan WallError => new(_wallOffsetTicks + ElapsedTicks - _scheduler.NowTicks);

    /// <summary>The length of the longest jump of the wall clock, forward or back.</summary>
    internal TimeSpan LongestJump { get; private set; }

    /// <summary>The time since the start of the world by the node's own clock, in ticks.</summary>
    internal long ElapsedTicks
    {
        get
        {
            var trueTicks = _scheduler.NowTicks - _rateSinceTicks;
            return _elapsedAtRateChange + (_rateNumerator == _rateDenominator
                ? trueTicks
                : (long)((Int128)trueTicks * _rateNumerator / _rateDenominator));
        }
    }

    /// <inheritdoc/>
    public override long GetTimestamp() => _originTicks + ElapsedTicks;

    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() => Epoch.AddTicks(_wallOffsetTicks + ElapsedTicks);

    /// <inheritdoc/>
    /// <exception cref="InvalidOperationException">The caller is not on the node's loop.</exception>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        ArgumentNullException.ThrowIfNull(callback);
        var loop = _scheduler.Current;
        // A node may crash in the middle of a callback. The rest of the callback then gets a timer that never fires.
        if (loop is null || (loop != _loop && !loop.IsStopped))
            throw new InvalidOperationException("Create timers on the node's loop.");
        var timer = new SimTimer(this, loop, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Sets the speed of the clock relative to true time. For example, 2/1 is twice as fast.</summary>
    public void SetRate(int numerator, int denominator)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(numerator);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(denominator);
        _elapsedAtRateChange = ElapsedTicks;
        _rateSinceTicks = _scheduler.NowTicks;
        _rateNumerator = numerator;
        _rateDenominator = denominator;
        foreach (var timer in _armed)
            timer.Schedule();
        _scheduler.Record(_loop, TraceKind.Clock, numerator, denominator, $"rate {numerator}/{denominator}");
    }

    /// <summary>
    /// Sets both clocks forward, as if the machine had been suspended. All timers that are due by then fire at once.
    /// </summary>
    public void Skip(TimeSpan by)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(by, TimeSpan.Zero);
        _elapsedAtRateChange += by.Ticks;
        foreach (var timer in _armed)
            timer.Schedule();
        _scheduler.Record(_loop, TraceKind.Clock, by.Ticks, 1, $"clocks skip {Seconds.Duration(by)}");
    }

    /// <summary>Sets the wall clock forward or back, like an administrator or a time server.</summary>
    public void JumpWall(TimeSpan by)
    {
        _wallOffsetTicks += by.Ticks;
        if (by.Duration() > LongestJump)
            LongestJump = by.Duration();
        _scheduler.Record(_loop, TraceKind.Clock, by.Ticks, 0, $"wall clock jumps by {Seconds.Duration(by)}");
    }

    /// <summary>Connects the clock to a new incarnation of the node.</summary>
    /// <param name="loop">The loop on which timers fire.</param>
    /// <param name="origin">The new value of the monotonic clock; null if the machine did not reboot.</param>
    internal void Attach(SimLoop loop, TimeSpan? origin)
    {
        _loop = loop;
        if (origin is { } start)
            _originTicks = start.Ticks - ElapsedTicks;
    }

    /// <summary>Drops all timers after a crash.</summary>
    internal void Detach()
    {
        _loop = null;
        while (_armed.First is { } first)
            first.Value.Disarm();
    }

    internal void Arm(LinkedListNode<SimTimer> timer) => _armed.AddLast(timer);

    internal void Disarm(LinkedListNode<SimTimer> timer) => _armed.Remove(timer);

    /// <summary>Returns the true time at which the node's clock reaches <paramref name="elapsedTicks"/>.</summary>
    internal long TrueTicks(long elapsedTicks)
    {
        var ticks = elapsedTicks - _elapsedAtRateChange;
        if (_rateNumerator != _rateDenominator)
            ticks = (long)(((Int128)ticks * _rateDenominator + _rateNumerator - 1) / _rateNumerator);
        return Math.Max(_rateSinceTicks + ticks, _scheduler.NowTicks);
    }
}
