namespace RaftKv.Sim.Programs;

/// <summary>A thread as one process sees it. The real threads of the pool serve all processes.</summary>
internal sealed class ProgramThread(Thread real)
{
    private bool _hasPendingInterrupt;

    public Thread Real => real;

    /// <summary>The table of its <c>[ThreadStatic]</c> fields; null before it runs.</summary>
    public object?[]? Statics { get; set; }

    /// <summary>True for a thread that has started, and is not of the pool.</summary>
    public bool IsDedicated { get; set; }

    /// <summary>Whether it keeps the process alive after the main method has returned.</summary>
    public bool IsForeground { get; set; }

    /// <summary>The call in which it is blocked; null: none.</summary>
    public Waiter? Waiter { get; set; }

    /// <summary>The calls of <c>Join</c> that wait for its end.</summary>
    public List<Waiter> Joiners { get; } = [];

    public CpuBurst Burst { get; } = new();

    public CpuAccount Cpu { get; } = new();

    /// <summary>Ends the present wait with an exception, or else the next one.</summary>
    public void Interrupt()
    {
        if (Waiter is { IsInterruptible: true, IsOver: false })
            Waiter.Interrupt();
        else
            _hasPendingInterrupt = true;
    }

    public void ThrowIfInterrupted()
    {
        if (!_hasPendingInterrupt)
            return;
        _hasPendingInterrupt = false;
        throw new ThreadInterruptedException();
    }
}
