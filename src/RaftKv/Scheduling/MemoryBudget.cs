using System.Collections.Immutable;
using RaftKv.Platform;

namespace RaftKv.Scheduling;

/// <summary>
/// Adds up the accounts of all nodes in a user's process, so that their logs, stores and classes share its heap. Any
/// thread may use it.
/// </summary>
/// <param name="limitBytes">The memory for the process's heap.</param>
/// <param name="liveBytes">Returns what has survived the last full garbage collection. It must start none.</param>
internal sealed class MemoryBudget(long limitBytes, Func<long>? liveBytes = null) : IProcessMemory
{
    private ImmutableArray<Tenant> _tenants = [];
    private HeapSample _sample = new(0, 0, 0);

    public long LimitBytes => limitBytes;

    /// <summary>The number of nodes, but at least 1.</summary>
    public int Nodes => Math.Max(1, _tenants.Length);

    /// <summary>The number of groups on all nodes, but at least 1.</summary>
    public int Groups => (int)Math.Max(1, Sum(static tenant => tenant.Groups()));

    /// <summary>The memory of all nodes that cannot move to the disk.</summary>
    public long UnmovableBytes => Sum(static tenant => tenant.Account.OwnUnmovableBytes);

    /// <summary>The memory of all classes.</summary>
    public long ClassBytes => Sum(static one => one.Account.HostsClass ? one.Account.BytesOf(MemoryUse.Keys) : 0);

    /// <summary>The live objects that no account has, such as a cache or a user's own state machine.</summary>
    public long ForeignBytes
    {
        get
        {
            var live = liveBytes?.Invoke() ?? 0;
            var last = _sample;
            if (live == last.LiveBytes)
                return last.ForeignBytes;
            var uncounted = Math.Max(0, live - UnmovableBytes);
            // The collection may have met the second copy of a state. That much counts only when it is seen twice.
            var foreign = Math.Max(Math.Min(uncounted, last.UncountedBytes), uncounted - BytesOf(MemoryUse.Keys));
            _sample = new HeapSample(live, uncounted, foreign);
            return foreign;
        }
    }

    /// <summary>The present memory of a use on all nodes.</summary>
    public long BytesOf(MemoryUse use)
    {
        long sum = 0;
        foreach (var tenant in _tenants)
            sum += tenant.Account.BytesOf(use);
        return sum;
    }

    /// <summary>The size at which a store or a class fills the heap, if nothing else in the process changes.</summary>
    /// <param name="stateBytes">Its present size.</param>
    /// <param name="isClass">Whether it is a class.</param>
    public long CeilingOf(long stateBytes, bool isClass) => new MemoryPolicy(limitBytes).CeilingBytes(
        ForeignBytes, BytesOf(MemoryUse.Keys) - stateBytes, Math.Max(0, ClassBytes - (isClass ? stateBytes : 0)),
        isClass);

    public void Add(Tenant tenant) => ImmutableInterlocked.Update(ref _tenants, all => all.Add(tenant));

    public void Remove(Predicate<Tenant> hasEnded) =>
        ImmutableInterlocked.Update(ref _tenants, all => all.RemoveAll(hasEnded));

    /// <summary>Asks all nodes to shorten their long logs, because a group needs the memory.</summary>
    public void TrimLogs()
    {
        foreach (var tenant in _tenants)
            tenant.TrimLogs();
    }

    private long Sum(Func<Tenant, long> figure)
    {
        long sum = 0;
        foreach (var tenant in _tenants)
            sum += figure(tenant);
        return sum;
    }

    /// <summary>A node in the process.</summary>
    /// <param name="Account">Its account.</param>
    /// <param name="Loop">Its loop.</param>
    /// <param name="Groups">Returns the number of its groups, on any thread.</param>
    /// <param name="TrimLogs">Lets it shorten its long logs soon. Any thread may call it.</param>
    internal sealed record Tenant(MemoryAccount Account, NodeLoop Loop, Func<int> Groups, Action TrimLogs);

    private sealed record HeapSample(long LiveBytes, long UncountedBytes, long ForeignBytes);
}
