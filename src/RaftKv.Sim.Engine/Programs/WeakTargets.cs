using System.Runtime.CompilerServices;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Keeps the targets of weak references alive until a program asks for a garbage collection. The real collector would
/// clear them at another moment in each run. The framework depends on that moment, too: it stops the timer of
/// <c>System.Transactions</c>, and closes the connections of <c>IHttpClientFactory</c>.
/// </summary>
internal static class WeakTargets
{
    /// <summary>A weak cache must not fill the machine. Beyond this heap, that matters more than repeating.</summary>
    private const long LargeHeapBytes = 2L << 30;

    /// <summary>
    /// The targets by the handles of their references. The runtime reuses the handle of a dead reference, which frees
    /// its target. With a <c>ConditionalWeakTable</c>, a chain of references would make each collection quadratic.
    /// </summary>
    private static readonly Dictionary<nint, object?> _targets = [];

    /// <summary>A new reference gets its handle only after the hook, so it enters the table at the next call.</summary>
    private static (object? Reference, object? Target) _newest;
    private static long? _limitBytes;

    public static void Hold(object reference, object? target)
    {
        EnterNewest();
        _limitBytes ??= LeastLimit();
        if (GC.GetTotalMemory(forceFullCollection: false) > _limitBytes)
            Collect();
        _newest = (reference, target);
    }

    /// <summary>Collects all generations, because the generation of an object differs between runs.</summary>
    public static void Collect()
    {
        var weakened = Weaken();
        GC.Collect();
        foreach (var (handle, reference) in weakened)
        {
            if (reference.Target is { } survivor)
                _targets.Add(handle, survivor);
        }

        _limitBytes = Math.Max(LeastLimit(), 2 * GC.GetTotalMemory(forceFullCollection: false));
    }

    public static void Release()
    {
        _targets.Clear();
        _newest = default;
        _limitBytes = null;
    }

    private static long LeastLimit() => Math.Min(LargeHeapBytes, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 2);

    private static void EnterNewest()
    {
        // The runtime, too, relies on the equal layout of WeakReference and WeakReference<T>.
        if (_newest.Reference is { } reference)
            _targets[HandleOf(Unsafe.As<WeakReference>(reference))] = _newest.Target;
        _newest = default;
    }

    /// <summary>Not inlined, so that no target stays on the stack during the collection.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static List<(nint Handle, WeakReference Reference)> Weaken()
    {
        EnterNewest();
        var weakened = _targets.Select(entry => (entry.Key, new WeakReference(entry.Value))).ToList();
        _targets.Clear();
        return weakened;
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_taggedHandle")]
    private static extern ref nint HandleOf(WeakReference reference);
}
