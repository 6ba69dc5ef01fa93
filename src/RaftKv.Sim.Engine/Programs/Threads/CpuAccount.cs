namespace RaftKv.Sim.Programs;

/// <summary>
/// The real CPU time of a thread since it last really waited. The <see cref="ProgramWatchdog"/> charges it from its own
/// thread, by sampling. The time differs between runs, so it may end a seed, but must never steer one.
/// </summary>
internal sealed class CpuAccount
{
    private long _ticks;
    private bool _hasRunProgramCode;

    public TimeSpan Used => new(Volatile.Read(ref _ticks));

    public void Charge(TimeSpan time) => Interlocked.Add(ref _ticks, time.Ticks);

    /// <summary>Called from the hooks in a program and its packages. The framework has none.</summary>
    public void NoteProgramCode() => _hasRunProgramCode = true;

    public void Reset()
    {
        Volatile.Write(ref _ticks, 0);
        _hasRunProgramCode = false;
    }

    /// <summary>Starts anew if a wait that has just ended was a real one.</summary>
    public void AfterWait(WaitReason reason, long waitedTicks)
    {
        // Two endless loops may take turns at a lock.
        if (reason is WaitReason.Processor or WaitReason.Lock)
            return;
        // A loop that fills the queue of the console's logger waits for no time. The logger's thread is not to blame.
        if (waitedTicks > 0 || !_hasRunProgramCode)
            Reset();
    }
}
