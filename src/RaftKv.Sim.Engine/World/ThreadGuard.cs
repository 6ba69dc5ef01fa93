namespace RaftKv.Sim.World;

/// <summary>
/// Detects calls from other threads than that of the world. Such a call shows that some code has left its loop, so the
/// seed no longer determines the schedule.
/// </summary>
internal sealed class ThreadGuard
{
    private int _owner;
    private volatile string? _escape;

    public ThreadGuard() => Adopt();

    /// <summary>Describes the first call from another thread; null if there was none.</summary>
    public string? Escape => _escape;

#pragma warning disable RS0030 // This class watches real threads.
    /// <summary>Makes the current thread the thread of the world.</summary>
    public void Adopt() => _owner = Environment.CurrentManagedThreadId;

    /// <summary>True if the caller is on the thread of the world. Otherwise, records an escape.</summary>
    public bool IsHome(string action)
    {
        if (_owner == Environment.CurrentManagedThreadId)
            return true;
        _escape ??= $"{action} from another thread: some code has left its loop";
        return false;
    }
#pragma warning restore RS0030
}
