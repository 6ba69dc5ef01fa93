using System.Reflection;

namespace RaftKv.Sim.Programs;

/// <summary>Hooks of the thread pool, which runs all asynchronous code.</summary>
internal static class PoolHooks
{
    private static readonly Type _generator = typeof(Random).GetNestedType("XoshiroImpl", BindingFlags.NonPublic)!;

    private static readonly FieldInfo _waitThreads = HookTable.CoreType("System.Threading.PortableThreadPool")
        .GetField("_waitThreadsHead", BindingFlags.Instance | BindingFlags.NonPublic)!;

    private static ProgramProcess? _ownerOfWaitThreads;

    private static ProcessPool Pool => ProgramProcess.Current.Pool;

    /// <summary>
    /// Gives the pool the threads with which the present process waits for <c>RegisterWaitForSingleObject</c>. They are
    /// threads of that process, and end with it.
    /// </summary>
    public static void UsesWaitThreads(object pool, object argument)
    {
        using var outside = HookTable.Leave();
        _ownerOfWaitThreads?.WaitThreads = _waitThreads.GetValue(pool);
        _ownerOfWaitThreads = ProgramProcess.Current;
        _waitThreads.SetValue(pool, _ownerOfWaitThreads.WaitThreads);
    }

    public static void PoolEnqueue(object queue, object item, bool isGlobal)
    {
        using var outside = HookTable.Leave();
        if (RunValues.AreRecorded)
            RunValues.RecordWithCallers(ProgramProcess.Current, $"queues {item.GetType().Name}");
        ProgramProcess.Current.QueueItem(item);
    }

    public static void PoolEnqueueHigh(object queue, object item) => PoolEnqueue(queue, item, true);

    /// <summary>The pool always has another thread, so it need not start one when a thread blocks.</summary>
    public static bool PoolThreadBlocked() => false;

    public static bool SetMinThreads(int workers, int completions) => Pool.TrySetMinimum(workers, completions);

    public static bool SetMaxThreads(int workers, int completions) => Pool.TrySetMaximum(workers, completions);

    public static void GetMinThreads(out int workers, out int completions)
    {
        using var outside = HookTable.Leave();
        (workers, completions) = Pool.Minimum;
    }

    public static void GetMaxThreads(out int workers, out int completions)
    {
        using var outside = HookTable.Leave();
        (workers, completions) = Pool.Maximum;
    }

    public static void GetAvailableThreads(out int workers, out int completions) =>
        GetMaxThreads(out workers, out completions);

    /// <summary>Redis has one thread, and so needs no more than one processor.</summary>
    public static int ProcessorCount() => ProgramProcess.Current.Host.IsRedis ? 1 : ProcessPool.Processors;

    public static void TaskFails(object holder, object exception)
    {
        using (HookTable.Leave())
            ProgramProcess.Current.FaultedTasks.Add(holder);
    }

    public static bool TimerSet(object timerQueue, uint milliseconds)
    {
        using var outside = HookTable.Leave();
        if (RunValues.AreRecorded)
            RunValues.RecordWithCallers(ProgramProcess.Current, $"has its next timer in {milliseconds} ms");
        ProgramProcess.Current.Timers.Set(timerQueue, milliseconds);
        return true;
    }

    /// <summary>Decides which timer queue a new timer uses. Each process has its own.</summary>
    public static int ProcessorId() => ProgramProcess.Current.Host.Node.Index;

    /// <summary>The generator behind <c>Random.Shared</c>.</summary>
    public static object LocalRandom() =>
        ProgramProcess.Current.Random ??= Activator.CreateInstance(_generator, nonPublic: true)!;
}
