using System.Reflection;

namespace RaftKv.Sim.Programs;

/// <summary>Hooks of threads that a program starts. They are real threads, but only one runs at a time.</summary>
internal static class ThreadHooks
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

    private static readonly FieldInfo _helper = typeof(Thread).GetField("_startHelper", Hidden)!;
    private static readonly FieldInfo _start = _helper.FieldType.GetField("_start", Hidden)!;

    private static ProcessThreads Threads => ProgramProcess.Current.Threads;

    public static void ThreadStarting(object started)
    {
        using var outside = HookTable.Leave();
        var thread = (Thread)started;
        ProgramProcess.Current.ThrowIfEnded();
        if (!IsUnstarted(thread))
            return; // The runtime refuses a second start.
        var helper = _helper.GetValue(thread)!;
        Action<object?> code = _start.GetValue(helper) switch
        {
            ThreadStart start => _ => start(),
            ParameterizedThreadStart start => start.Invoke,
            var other => throw new InvalidOperationException($"A thread starts with {other}."),
        };
        _start.SetValue(helper, new ParameterizedThreadStart(Threads.Start(thread, code)));
    }

    public static bool ThreadJoin(object joined, int milliseconds)
    {
        using var outside = HookTable.Leave();
        var real = (Thread)joined;
        if (milliseconds < Timeout.Infinite || IsUnstarted(real))
            return real.Join(milliseconds); // This throws.
        if (Threads.Find(real) is not { } thread)
            return true;
        if (milliseconds == 0)
            return false;
        // On Unix, the runtime lets no interrupt end a join.
        var waiter = new Waiter(ProgramProcess.Current, WaitReason.Join) { Subject = real, IsInterruptible = false };
        thread.Joiners.Add(waiter);
        try
        {
            return waiter.Wait(milliseconds * TimeSpan.TicksPerMillisecond);
        }
        finally
        {
            thread.Joiners.Remove(waiter);
        }
    }

    public static void ThreadInterrupt(object interrupted)
    {
        using var outside = HookTable.Leave();
        var thread = (Thread)interrupted;
        if (thread.IsAlive || IsUnstarted(thread))
            Threads.Of(thread).Interrupt();
    }

    public static int StateOfThread(object asked)
    {
        using var outside = HookTable.Leave();
        var thread = (Thread)asked;
        var isWaiting = Threads.Find(thread)?.Waiter is { IsInterruptible: true };
        return (int)(isWaiting ? thread.ThreadState | ThreadState.WaitSleepJoin : thread.ThreadState);
    }

    public static void SetBackground(object changed, bool isBackground)
    {
        using var outside = HookTable.Leave();
        var thread = (Thread)changed;
        thread.IsBackground = isBackground;
        if (thread.IsAlive)
            Threads.BackgroundChanged(thread);
    }

    public static int CurrentThreadNumber() => ThreadNumber(Thread.CurrentThread);

    public static int ThreadNumber(object thread) => Threads.NumberOf((Thread)thread);

    public static int ThreadHashCode(object thread) => ThreadNumber(thread);

    public static void ThreadSleep(int milliseconds, bool isInterruptible)
    {
        using var outside = HookTable.Leave();
        if (isInterruptible)
            Threads.Current.ThrowIfInterrupted();
        if (milliseconds == 0)
        {
            _ = ThreadNative_YieldThread();
            return;
        }

        var waiter = new Waiter(ProgramProcess.Current, WaitReason.Sleep) { IsInterruptible = isInterruptible };
        waiter.Wait(milliseconds * TimeSpan.TicksPerMillisecond);
    }

    /// <summary>
    /// Lets all other threads that are ready run first. It takes a moment: a program may do this until time has passed.
    /// </summary>
    public static int ThreadNative_YieldThread()
    {
        // Such a thread does not fill the pool, because it may wait for an item in the pool's queue.
        using (HookTable.Leave())
            new Waiter(ProgramProcess.Current, WaitReason.Processor).Delay(TimeSpan.TicksPerMicrosecond);
        return 1;
    }

    /// <summary>Returns at once. Nothing can change meanwhile, and a polling loop may call this very often.</summary>
    public static void ThreadSpins(int iterations)
    {
    }

    private static bool IsUnstarted(Thread thread) => thread.ThreadState.HasFlag(ThreadState.Unstarted);
}
