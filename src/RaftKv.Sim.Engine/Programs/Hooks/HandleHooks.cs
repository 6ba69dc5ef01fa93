namespace RaftKv.Sim.Programs;

/// <summary>
/// Hooks of <see cref="WaitHandle"/>: events, semaphores and mutexes. The real handles keep their state. Only waiting
/// for them is simulated.
/// </summary>
internal static unsafe class HandleHooks
{
    private const int TimedOut = 258;

    private static readonly delegate*<nint, int, int, int> _waitOne =
        (delegate*<nint, int, int, int>)Native(typeof(WaitHandle), "WaitHandle_WaitOneCore");

    private static readonly delegate*<nint*, int, int, int, int> _waitMultiple =
        (delegate*<nint*, int, int, int, int>)Native(
            typeof(WaitHandle), "WaitHandle_WaitMultipleIgnoringSyncContext");

    private static readonly delegate*<nint, int> _setEvent = (delegate*<nint, int>)Native(Kernel, "SetEvent");
    private static readonly delegate*<nint, int> _releaseMutex = (delegate*<nint, int>)Native(Kernel, "ReleaseMutex");

    private static readonly delegate*<nint, int, int*, int> _releaseSemaphore =
        (delegate*<nint, int, int*, int>)Native(Kernel, "ReleaseSemaphore");

    private static readonly List<(nint Handle, Waiter Waiter)> _waiting = [];

    private static Type Kernel => HookTable.CoreType("Interop+Kernel32");

    public static int WaitHandle_WaitOneCore(nint handle, int milliseconds, int useTrivialWaits) =>
        WaitFor(&handle, 1, 0, milliseconds);

    public static int WaitHandle_WaitMultipleIgnoringSyncContext(
        nint* handles, int count, int waitAll, int milliseconds) => WaitFor(handles, count, waitAll, milliseconds);

    public static int SetEvent(nint handle)
    {
        using var outside = HookTable.Leave();
        var result = _setEvent(handle);
        Signalled(handle);
        return result;
    }

    public static int ReleaseMutex(nint handle)
    {
        using var outside = HookTable.Leave();
        var result = _releaseMutex(handle);
        Signalled(handle);
        return result;
    }

    public static int ReleaseSemaphore(nint handle, int count, int* previous)
    {
        using var outside = HookTable.Leave();
        var result = _releaseSemaphore(handle, count, previous);
        Signalled(handle);
        return result;
    }

    /// <summary>Forgets everybody who waited in a world that has ended.</summary>
    internal static void Reset() => _waiting.Clear();

    private static int WaitFor(nint* handles, int count, int waitAll, int milliseconds)
    {
        using var outside = HookTable.Leave();
        var process = ProgramProcess.Current;
        var deadline = milliseconds < 0
            ? long.MaxValue
            : process.Scheduler.NowTicks + (milliseconds * TimeSpan.TicksPerMillisecond);
        while (true)
        {
            var result = count == 1 ? _waitOne(*handles, 0, 1) : _waitMultiple(handles, count, waitAll, 0);
            if (result != TimedOut || process.Scheduler.NowTicks >= deadline)
                return result;
            var waiter = new Waiter(process);
            for (var i = 0; i < count; i++)
                _waiting.Add((handles[i], waiter));
            try
            {
                waiter.Wait(milliseconds < 0 ? -1 : deadline - process.Scheduler.NowTicks);
            }
            finally
            {
                _waiting.RemoveAll(entry => entry.Waiter == waiter);
            }
        }
    }

    private static void Signalled(nint handle)
    {
        foreach (var (waited, waiter) in _waiting)
        {
            if (waited == handle)
                waiter.Wake();
        }
    }

    private static nint Native(Type type, string function) => HookTable.Address(type, $"{function}_original");
}
