namespace RaftKv.Sim.Programs;

/// <summary>
/// The size of a process's thread pool. A thread that waits is replaced at once, except in a
/// <see cref="ParallelLoop"/>. Threads that compute are limited, because <c>Parallel.For</c> takes all it gets.
/// </summary>
/// <param name="process">The process.</param>
/// <param name="run">Runs an item on the current thread.</param>
internal sealed class ProcessPool(ProgramProcess process, Action<object?> run)
{
    /// <summary>The processors of each host.</summary>
    public const int Processors = 4;

    private const int UsualComputingThreads = 4 * Processors;

    /// <summary>The pool adds a thread when its queue has not moved for this time, as that of .NET does.</summary>
    public const long StarvationTicks = 500 * TimeSpan.TicksPerMillisecond;

    private readonly Queue<object?> _queued = [];
    private long _lastMoveTicks;
    private int _addedThreads;

    public (int Workers, int Completions) Minimum { get; private set; } = (Processors, 1);

    public (int Workers, int Completions) Maximum { get; private set; } = (short.MaxValue, 1000);

    /// <summary>The threads that wait only for <see cref="WaitReason.Processor"/>, or are about to run.</summary>
    public int Computing { get; set; }

    private bool IsFull => Computing >= Math.Max(UsualComputingThreads, Minimum.Workers) + _addedThreads;

    public bool TrySetMinimum(int workers, int completions)
    {
        if (workers < 0 || completions < 0 || workers > Maximum.Workers || completions > Maximum.Completions)
            return false;
        Minimum = (Math.Max(1, workers), Math.Max(1, completions));
        return true;
    }

    public bool TrySetMaximum(int workers, int completions)
    {
        if (workers < Minimum.Workers || completions < Minimum.Completions)
            return false;
        Maximum = (Math.Min(workers, short.MaxValue), Math.Min(completions, short.MaxValue));
        return true;
    }

    public void RunOrQueue(object? item)
    {
        if (!IsFull)
        {
            run(item);
            return;
        }

        if (_queued.Count == 0)
            _lastMoveTicks = process.Scheduler.NowTicks;
        _queued.Enqueue(item);
    }

    /// <summary>Starts the queued items for which there is room. Called whenever a thread stops running.</summary>
    public void StartQueued()
    {
        if (Computing == 0)
            _addedThreads = 0;
        if (_queued.Count > 0 && process.Scheduler.NowTicks - _lastMoveTicks >= StarvationTicks)
            _addedThreads++;
        while (!IsFull && _queued.TryDequeue(out var item))
        {
            _lastMoveTicks = process.Scheduler.NowTicks;
            Computing++;
            process.Loop.Post(RunQueued, item);
        }
    }

    private void RunQueued(object? item)
    {
        Computing--;
        run(item);
    }
}
