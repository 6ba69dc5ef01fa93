using System.Reflection;

namespace RaftKv.Sim.Programs;

/// <summary>Hooks of threads that a program starts. They are real threads, but only one runs at a time.</summary>
internal static class ThreadHooks
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

    private static readonly FieldInfo _helper = typeof(Thread).GetField("_startHelper", Hidden)!;
    private static readonly FieldInfo _start = _helper.FieldType.GetField("_start", Hidden)!;
    private static readonly Dictionary<Thread, List<Waiter>> _alive = [];
    private static readonly TimeSpan _longSwitch = TimeSpan.FromMicroseconds(200);

    public static void ThreadStarting(object started)
    {
        using var outside = HookTable.Leave();
        var (thread, process) = ((Thread)started, ProgramProcess.Current);
        process.ThrowIfEnded();
        var helper = _helper.GetValue(thread)!;
        var carrier = new Carrier();
        _start.SetValue(helper, _start.GetValue(helper) switch
        {
            ThreadStart start => (ThreadStart)(() => Run(_ => start(), null)),
            ParameterizedThreadStart start => new ParameterizedThreadStart(argument => Run(start.Invoke, argument)),
            var other => throw new InvalidOperationException($"A thread starts with {other}."),
        });
        _alive.Add(thread, []);
        if (!thread.IsBackground)
            process.ForegroundThreads++;
        process.StartThread(carrier);

        void Run(Action<object?> code, object? argument)
        {
            carrier.Adopt();
            carrier.Park();
            process.RunThread(carrier, code, argument);
            if (_alive.Remove(thread, out var joining))
                joining.ForEach(waiter => waiter.Wake());
            if (!thread.IsBackground && --process.ForegroundThreads == 0)
                process.Host.LastThreadEnded(process);
            ProgramProcess.Carriers.Leave();
        }
    }

    public static bool ThreadJoin(object thread, int milliseconds)
    {
        using var outside = HookTable.Leave();
        if (!_alive.TryGetValue((Thread)thread, out var joining))
            return true;
        if (milliseconds == 0)
            return false;
        var waiter = new Waiter(ProgramProcess.Current);
        joining.Add(waiter);
        return waiter.Wait(milliseconds * TimeSpan.TicksPerMillisecond);
    }

    public static int CurrentThreadNumber() => ThreadNumber(Thread.CurrentThread);

    public static int ThreadNumber(object thread)
    {
        var (numbers, real) = (ProgramProcess.Current.ThreadNumbers, ((Thread)thread).ManagedThreadId);
        return numbers.TryGetValue(real, out var number) ? number : numbers[real] = numbers.Count + 1;
    }

    public static void ThreadNative_Sleep(int milliseconds)
    {
        using (HookTable.Leave())
            ProgramProcess.Current.Sleep(
                milliseconds == 0 ? TimeSpan.TicksPerMicrosecond : milliseconds * TimeSpan.TicksPerMillisecond);
    }

    public static void ThreadSleep(int milliseconds, bool isInterruptible) => ThreadNative_Sleep(milliseconds);

    /// <summary>
    /// Lets all other threads that are ready run first. It takes a moment: a program may do this until time has passed.
    /// </summary>
    public static int ThreadNative_YieldThread()
    {
        using (HookTable.Leave())
            ProgramProcess.Current.Sleep(TimeSpan.TicksPerMicrosecond);
        return 1;
    }

    /// <summary>
    /// Sometimes lets others run first. Called before each lock and atomic operation of a program.
    /// </summary>
    public static void ThreadGivesWay()
    {
        var process = ProgramProcess.Current;
        if (!process.Host.SwitchesThreads || process.HasEnded || HookTable.IsInitializing)
            return;
        using var outside = HookTable.Leave();
        var choose = process.Host.Switches;
        if (choose.Choose("give way", 16) > 0)
            return;
        try
        {
            process.Sleep(choose.Choose("how long", 2) * choose.Exponential("time", _longSwitch).Ticks);
        }
        catch (ProcessEndedException)
        {
            // The program may be about to release a lock. Its next wait ends it.
        }
    }

    /// <summary>Each call of a concurrent collection is atomic, but two in a row are not.</summary>
    public static void ThreadUsesCollection()
    {
        if (!Rules.AreFirst)
            ThreadGivesWay();
    }

    /// <summary>Forgets the threads of a world that has ended.</summary>
    internal static void Reset() => _alive.Clear();
}
