using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>One blocked call of a program. It ends when somebody wakes it, or after its time-out.</summary>
internal sealed class Waiter(ProgramProcess process, WaitReason reason = WaitReason.SystemCall) : SimEvent
{
    private const long TimedOut = 1;

    private EventHandle _timeout;
    private ITimer? _timer;
    private bool _isTimedOut;
    private bool _isInterrupted;

    public ProgramProcess Process => process;
    public WaitReason Reason => reason;
    public Carrier Carrier { get; } = Carrier.Current;
    public long SinceTicks { get; } = process.Scheduler.NowTicks;

    /// <summary>The lock, thread or initializer for which the call waits; null: none of these.</summary>
    public object? Subject { get; init; }

    /// <summary>Whether the thread is in <see cref="ThreadState.WaitSleepJoin"/>, which an interrupt ends.</summary>
    public bool IsInterruptible { get; init; } =
        reason is not (WaitReason.SystemCall or WaitReason.Processor or WaitReason.Initializer);

    /// <summary>True once the outcome is decided. The thread may go on only later.</summary>
    public bool IsOver { get; private set; }

    /// <summary>Blocks the current thread.</summary>
    /// <param name="timeoutTicks">The time-out by <see cref="ProgramProcess.NowTicks"/>; negative: none.</param>
    /// <returns>False after the time-out.</returns>
    /// <exception cref="ProcessEndedException">The process has ended meanwhile.</exception>
    /// <exception cref="ThreadInterruptedException">The program has interrupted the thread.</exception>
    public bool Wait(long timeoutTicks) => Wait(timeoutTicks, followsHostClock: true);

    /// <summary>Blocks the current thread for a true time, whatever the host's clock does.</summary>
    public void Delay(long ticks) => Wait(ticks, followsHostClock: false);

    /// <summary>Ends the wait. The blocked thread goes on after the current callback.</summary>
    public void Wake()
    {
        if (IsOver)
            return;
        IsOver = true;
        _timer?.Dispose();
        process.Scheduler.Cancel(_timeout);
        process.Scheduler.Enqueue(new Work(process.Loop, this, null, 0));
    }

    public void Interrupt()
    {
        _isInterrupted = true;
        Wake();
    }

    public override void Fire(long argument)
    {
        if (argument == TimedOut)
        {
            // A paused process holds back a time-out that is due, so Wake may have been too late to cancel it.
            if (IsOver)
                return;
            IsOver = _isTimedOut = true;
        }

        ProgramProcess.Carriers.Resume(Carrier);
    }

    private bool Wait(long timeoutTicks, bool followsHostClock)
    {
        process.ThrowIfEnded();
        if (IsInterruptible)
            process.Threads.Current.ThrowIfInterrupted();
        if (RunValues.AreRecorded)
            RunValues.RecordWithCallers(process, timeoutTicks < 0 ? "waits" : $"waits up to {timeoutTicks}00 ns");
        var timeout = new TimeSpan(timeoutTicks);
        if (timeoutTicks >= 0 && followsHostClock)
            _timer = process.Clock.CreateTimer(_ => Fire(TimedOut), null, timeout, Timeout.InfiniteTimeSpan);
        else if (timeoutTicks >= 0)
            _timeout = process.Scheduler.After(timeout, process.Loop, this, TimedOut);
        process.Block(this);
        return _isInterrupted ? throw new ThreadInterruptedException() : !_isTimedOut;
    }
}
