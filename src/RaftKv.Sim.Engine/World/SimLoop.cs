using RaftKv.Platform;

namespace RaftKv.Sim.World;

/// <summary>
/// The loop of one incarnation of a node. A crash stops it for good, and a restart creates a new one. So the posts,
/// timers and async methods of an old incarnation never run again.
/// </summary>
internal sealed class SimLoop : NodeLoop
{
    private readonly Scheduler _scheduler;
    private readonly Queue<Work> _held = [];
    private readonly long _startTicks;
    private bool _isStopped;
    private long _inactiveTicks;
    private long? _inactiveSinceTicks;

    /// <param name="scheduler">The scheduler of the world.</param>
    /// <param name="name">The name of the node.</param>
    /// <param name="index">The number of the node in its world.</param>
    /// <param name="generation">The number of the incarnation, from 1.</param>
    public SimLoop(Scheduler scheduler, string name, int index, int generation)
    {
        _scheduler = scheduler;
        Name = name;
        Index = index;
        Generation = generation;
        _startTicks = scheduler.NowTicks;
        if (scheduler.RefusesBlocking)
            SetWaitNotificationRequired();
    }

    public string Name { get; }

    public int Index { get; }

    public int Generation { get; }

    /// <summary>The true time since the incarnation has started.</summary>
    public TimeSpan Uptime => TimeSpan.FromTicks(_scheduler.NowTicks - _startTicks);

    /// <summary>The true time for which the incarnation has run, without its pauses.</summary>
    public TimeSpan ActiveTime => new((_inactiveSinceTicks ?? _scheduler.NowTicks) - _startTicks - _inactiveTicks);

    public bool IsPaused { get; private set; }

    public override bool IsCurrent => _scheduler.Current == this;

    public override bool IsStopped => _isStopped;

    /// <summary>
    /// Called when a callback throws. If it returns true, the exception is handled; otherwise the seed fails. A
    /// violated invariant always fails the seed.
    /// </summary>
    public Func<Exception, bool>? FaultHandler { get; set; }

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (_isStopped)
            return;
        _scheduler.Enqueue(new Work(this, d, state, 0));
        _scheduler.WaitBegins?.Invoke(d);
    }

    public override int Wait(IntPtr[] waitHandles, bool waitAll, int millisecondsTimeout) =>
        BlockingWaits.Wait(_scheduler, millisecondsTimeout, time => base.Wait(waitHandles, waitAll, time));

    /// <summary>Drops all present and future work for this loop.</summary>
    public void Stop()
    {
        _isStopped = true;
        _inactiveSinceTicks ??= _scheduler.NowTicks;
        while (_held.TryDequeue(out var work))
            work.Discard();
    }

    /// <summary>Holds all work back, like a stopped virtual machine or a long garbage collection.</summary>
    public void Pause()
    {
        IsPaused = true;
        _inactiveSinceTicks ??= _scheduler.NowTicks;
    }

    /// <summary>Runs the held work, in the order in which it became due.</summary>
    public void Resume()
    {
        IsPaused = false;
        _inactiveTicks += _scheduler.NowTicks - _inactiveSinceTicks ?? 0;
        _inactiveSinceTicks = null;
        while (_held.TryDequeue(out var work))
            _scheduler.Enqueue(work);
    }

    public override string ToString() => Name;

    internal void Hold(in Work work) => _held.Enqueue(work);
}
