using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Maintenance;

/// <summary>What some groups need on a node, without their history.</summary>
/// <param name="QuotaBytes">The bytes that count towards the quota. They are the same on every machine.</param>
/// <param name="HeapBytes">The memory that cannot move to the disk.</param>
internal readonly record struct StoreSize(long QuotaBytes, long HeapBytes)
{
    public static StoreSize Of(KvStateMachine store) => new(store.MemoryBytes, store.State.Memory.KeysBytes);

    public StoreSize Plus(StoreSize other) => new(QuotaBytes + other.QuotaBytes, HeapBytes + other.HeapBytes);

    /// <summary>Whether a node with these options would refuse to grow.</summary>
    public bool Fills(KvOptions node) => (node.Limits.MaxStoreBytes is > 0 and var quota && QuotaBytes >= quota)
        || HeapBytes >= PolicyOf(node).StoreBytes - PolicyOf(node).HistoryIndexBytes;

    /// <summary>
    /// Says why a node with these options could run out of memory; <see langword="null"/> if it would not. The data of
    /// a node that was merely full passes.
    /// </summary>
    public string? WhyTooLargeFor(KvOptions node)
    {
        var policy = PolicyOf(node);
        return HeapBytes - policy.OverdraftBytes <= policy.StoreBytes
            ? null
            : $"their keys and short values need {(HeapBytes >> 20) + 1} MiB of memory, and a heap of "
                + $"{policy.LimitBytes >> 20} MiB has {policy.StoreBytes >> 20} MiB for them";
    }

    private static MemoryPolicy PolicyOf(KvOptions node) => node.Memory?.Policy ?? default;
}
