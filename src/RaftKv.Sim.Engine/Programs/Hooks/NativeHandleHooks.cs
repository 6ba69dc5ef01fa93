namespace RaftKv.Sim.Programs;

/// <summary>Leads the native wait handles of .NET 10 to <see cref="HandleWaits"/>.</summary>
internal static unsafe class NativeHandleHooks
{
    public static int WaitHandle_WaitOneCore(nint handle, int milliseconds, int useTrivialWaits) =>
        HandleWaits.WaitFor([handle], waitsForAll: false, milliseconds, Poll, isInterruptible: useTrivialWaits == 0);

    public static int WaitHandle_WaitMultipleIgnoringSyncContext(
        nint* handles, int count, int waitAll, int milliseconds) =>
        HandleWaits.WaitFor(new ReadOnlySpan<nint>(handles, count), waitAll != 0, milliseconds, Poll);

    public static int SetEvent(nint handle)
    {
        using var outside = HookTable.Leave();
        var result = Originals.SetEvent(handle);
        HandleWaits.Offer(handle);
        return result;
    }

    public static int ReleaseMutex(nint handle)
    {
        using var outside = HookTable.Leave();
        var result = Originals.ReleaseMutex(handle);
        HandleWaits.Offer(handle);
        return result;
    }

    public static int ReleaseSemaphore(nint handle, int count, int* previous)
    {
        using var outside = HookTable.Leave();
        var result = Originals.ReleaseSemaphore(handle, count, previous);
        HandleWaits.Offer(handle);
        return result;
    }

    private static int Poll(ReadOnlySpan<nint> handles, bool waitsForAll, int milliseconds)
    {
        if (handles is [var only])
            return Originals.WaitOne(only, milliseconds, 1);
        fixed (nint* first = handles)
            return Originals.WaitMultiple(first, handles.Length, waitsForAll ? 1 : 0, milliseconds);
    }

    /// <summary>A class of its own, so that other versions of .NET never look for these functions.</summary>
    private static class Originals
    {
        public static readonly delegate*<nint, int, int, int> WaitOne =
            (delegate*<nint, int, int, int>)Find(typeof(WaitHandle), "WaitHandle_WaitOneCore");

        public static readonly delegate*<nint*, int, int, int, int> WaitMultiple =
            (delegate*<nint*, int, int, int, int>)Find(
                typeof(WaitHandle), "WaitHandle_WaitMultipleIgnoringSyncContext");

        public static readonly delegate*<nint, int> SetEvent = (delegate*<nint, int>)Find(Kernel, "SetEvent");
        public static readonly delegate*<nint, int> ReleaseMutex = (delegate*<nint, int>)Find(Kernel, "ReleaseMutex");

        public static readonly delegate*<nint, int, int*, int> ReleaseSemaphore =
            (delegate*<nint, int, int*, int>)Find(Kernel, "ReleaseSemaphore");

        private static Type Kernel => HookTable.CoreType("Interop+Kernel32");

        private static nint Find(Type type, string function) => HookTable.Address(type, $"{function}_original");
    }
}
