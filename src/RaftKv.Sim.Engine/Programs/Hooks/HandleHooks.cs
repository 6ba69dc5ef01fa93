using System.Reflection;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Hooks of <see cref="WaitHandle"/>: events, semaphores and mutexes. The real handles keep their state. Only waiting
/// for them is simulated.
/// </summary>
internal static class HandleHooks
{
    private const int TimedOut = 258;

    private static readonly List<(nint Handle, Waiter Waiter)> _waiting = [];

    /// <summary>The runtime's own wait.</summary>
    internal delegate int RealWait(ReadOnlySpan<nint> handles, bool waitsForAll, int milliseconds);

    /// <summary>That of .NET 11.</summary>
    private static RealWait ManagedWait => field ??= HookTable.CoreType("System.Threading.WaitSubsystem")
        .GetMethod(
            "Wait", BindingFlags.Static | BindingFlags.Public, [typeof(ReadOnlySpan<nint>), typeof(bool), typeof(int)])!
        .CreateDelegate<RealWait>();

    public static int WaitForOne(nint handle, int milliseconds, bool isInterruptible) =>
        WaitForSeveral([handle], waitsForAll: false, milliseconds);

    public static int WaitForSeveral(ReadOnlySpan<nint> handles, bool waitsForAll, int milliseconds)
    {
        using (HookTable.Leave())
            return WaitFor(handles, waitsForAll, milliseconds, ManagedWait);
    }

    public static int SignalAndWait(nint signalled, nint awaited, int milliseconds)
    {
        using (HookTable.Leave())
            throw Unsupported.FailAt("WaitHandle_SignalAndWait");
    }

    /// <summary>Called before a handle gets its signal. The threads that wait for it look at it afterwards.</summary>
    public static void Signalling(nint handle)
    {
        using var outside = HookTable.Leave();
        foreach (var (waited, waiter) in _waiting)
        {
            if (waited == handle)
                waiter.Wake();
        }
    }

    public static void SignallingTimes(nint handle, int count) => Signalling(handle);

    /// <summary>Forgets everybody who waited in a world that has ended.</summary>
    internal static void Reset() => _waiting.Clear();

    internal static int WaitFor(ReadOnlySpan<nint> handles, bool waitsForAll, int milliseconds, RealWait wait)
    {
        using var outside = HookTable.Leave();
        var process = ProgramProcess.Current;
        var deadline = milliseconds < 0
            ? long.MaxValue
            : process.Scheduler.NowTicks + (milliseconds * TimeSpan.TicksPerMillisecond);
        while (true)
        {
            var result = wait(handles, waitsForAll, 0);
            if (result != TimedOut || process.Scheduler.NowTicks >= deadline)
                return result;
            var waiter = new Waiter(process);
            foreach (var handle in handles)
                _waiting.Add((handle, waiter));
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
}
