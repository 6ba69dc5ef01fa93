using System.Reflection;

namespace RaftKv.Sim.Programs;

/// <summary>Leads the managed wait handles to <see cref="HandleWaits"/>.</summary>
internal static class ManagedHandleHooks
{
    private static HandleWaits.RealWait Wait => field ??= Original<HandleWaits.RealWait>("Wait");
    private static Action<nint> SetEvent => field ??= Original<Action<nint>>("SetEvent");
    private static Action<nint> ReleaseMutex => field ??= Original<Action<nint>>("ReleaseMutex");
    private static Func<nint, int, int> ReleaseSemaphore =>
        field ??= Original<Func<nint, int, int>>("ReleaseSemaphore");

    public static int WaitForOne(nint handle, int milliseconds, bool isInterruptible)
    {
        using (HookTable.Leave())
            return HandleWaits.WaitFor([handle], waitsForAll: false, milliseconds, Wait, isInterruptible);
    }

    public static int WaitForSeveral(ReadOnlySpan<nint> handles, bool waitsForAll, int milliseconds)
    {
        using (HookTable.Leave())
            return HandleWaits.WaitFor(handles, waitsForAll, milliseconds, Wait);
    }

    public static int SignalAndWait(nint signalled, nint awaited, int milliseconds)
    {
        using (HookTable.Leave())
            throw Unsupported.FailAt("WaitHandle_SignalAndWait");
    }

    public static void SetManagedEvent(nint handle)
    {
        using var outside = HookTable.Leave();
        SetEvent(handle);
        HandleWaits.Offer(handle);
    }

    public static void ReleaseManagedMutex(nint handle)
    {
        using var outside = HookTable.Leave();
        ReleaseMutex(handle);
        HandleWaits.Offer(handle);
    }

    public static int ReleaseManagedSemaphore(nint handle, int count)
    {
        using var outside = HookTable.Leave();
        var previous = ReleaseSemaphore(handle, count);
        HandleWaits.Offer(handle);
        return previous;
    }

    private static T Original<T>(string name)
        where T : Delegate
    {
        var parameters = Array.ConvertAll(typeof(T).GetMethod("Invoke")!.GetParameters(), each => each.ParameterType);
        return HookTable.CoreType("System.Threading.WaitSubsystem")
            .GetMethod(name, BindingFlags.Static | BindingFlags.Public, parameters)!.CreateDelegate<T>();
    }
}
