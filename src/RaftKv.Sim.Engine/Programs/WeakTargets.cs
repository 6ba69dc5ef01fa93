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
    /// The targets by the handles of their references. With a <c>ConditionalWeakTable</c>, a chain of references would
    /// make each collection quadratic.
    /// </summary>
    private static readonly Dictionary<nint, (WeakReference Owner, object? Target)> _targets = [];

    /// <summary>A new reference gets its handle only after the hook, so it enters the table at the next call.</summary>
    private static (object? Reference, object? Target) _newest;
    private static long? _limitBytes;
    private static int _countAfterPruning;

    public static void Hold(object reference, object? target)
    {
        EnterNewest();
        if (_targets.Count > 2 * _countAfterPruning)
            Prune();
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
        foreach (var (handle, owner, target) in weakened)
        {
            if (target.Target is { } survivor)
                _targets.Add(handle, (owner, survivor));
        }

        _limitBytes = Math.Max(LeastLimit(), 2 * GC.GetTotalMemory(forceFullCollection: false));
    }

    public static void Release()
    {
        _targets.Clear();
        _newest = default;
        _limitBytes = null;
        _countAfterPruning = 0;
    }

    private static long LeastLimit() => Math.Min(LargeHeapBytes, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 2);

    private static void EnterNewest()
    {
        // The runtime, too, relies on the equal layout of WeakReference and WeakReference<T>.
        if (_newest.Reference is { } reference)
            _targets[HandleOf(Unsafe.As<WeakReference>(reference))] = (new WeakReference(reference), _newest.Target);
        _newest = default;
    }

    /// <summary>Frees the targets of references that are garbage themselves. No program can notice that.</summary>
    private static void Prune()
    {
        foreach (var (handle, entry) in _targets)
        {
            if (!entry.Owner.IsAlive)
                _targets.Remove(handle);
        }

        // An enumeration also visits the free slots.
        _targets.TrimExcess();
        _countAfterPruning = _targets.Count;
    }

    /// <summary>Not inlined, so that no target stays on the stack during the collection.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static List<(nint Handle, WeakReference Owner, WeakReference Target)> Weaken()
    {
        EnterNewest();
        var weakened = _targets
            .Select(entry => (entry.Key, entry.Value.Owner, new WeakReference(entry.Value.Target)))
            .ToList();
        _targets.Clear();
        return weakened;
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_taggedHandle")]
    private static extern ref nint HandleOf(WeakReference reference);
}
