using System.Runtime;
using System.Runtime.CompilerServices;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Keeps the targets of a process's weak references alive until the process asks for a garbage collection. The real
/// collector would clear them at another moment in each run. The framework depends on that moment, too: it stops the
/// timer of <c>System.Transactions</c>, and closes the connections of <c>IHttpClientFactory</c>.
/// </summary>
internal sealed class WeakTargets
{
    /// <summary>A weak cache must not fill the machine. Beyond this heap, that matters more than repeating.</summary>
    private const long LeastLimitBytes = 2L << 30;

    /// <summary>
    /// Each handle holds a target for as long as its weak reference is reachable. A <c>ConditionalWeakTable</c> would
    /// give the references hash codes, which a program can see.
    /// </summary>
    private readonly List<DependentHandle> _handles = [];
    private long _limitBytes = LeastLimitBytes;

    public void Hold(object reference, object? target)
    {
        if (GC.GetTotalMemory(forceFullCollection: false) > _limitBytes)
            Collect();
        Add(reference, target);
    }

    /// <summary>Collects all generations, because the generation of an object differs between runs.</summary>
    public void Collect()
    {
        var pairs = _handles.ConvertAll(Weaken);
        Release();
        GC.Collect();
        foreach (var (reference, target) in pairs)
            Add(reference.Target, target.Target);
        _limitBytes = Math.Max(LeastLimitBytes, 2 * GC.GetTotalMemory(forceFullCollection: false));
    }

    public void Release()
    {
        _handles.ForEach(handle => handle.Dispose());
        _handles.Clear();
    }

    private void Add(object? reference, object? target)
    {
        if (reference is not null && target is not null)
            _handles.Add(new DependentHandle(reference, target));
    }

    /// <summary>Not inlined, so that no target stays on the stack during the collection.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static (WeakReference Reference, WeakReference Target) Weaken(DependentHandle handle)
    {
        var (reference, target) = handle.TargetAndDependent;
        return (new WeakReference(reference), new WeakReference(target));
    }
}
