namespace RaftKv.Sim.Programs;

/// <summary>
/// The timers of a process. The runtime keeps them in a queue and needs one signal, when the next timer is due.
/// </summary>
internal sealed class ProcessTimers(ProgramProcess process, TimeProvider time)
{
    private ITimer? _signal;
    private object? _queue;

    public void Set(object queue, uint milliseconds)
    {
        if (process.HasEnded)
            return;
        _queue = queue;
        // CreateTimer wants the caller on the loop, and program code is.
        _signal ??= time.CreateTimer(
            _ => process.QueueItem(_queue!), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _signal.Change(TimeSpan.FromMilliseconds(Math.Max(1, milliseconds)), Timeout.InfiniteTimeSpan);
    }
}
