using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>What some groups need on a node, without their history.</summary>
/// <param name="QuotaBytes">The bytes that count towards the quota. They are the same on every machine.</param>
/// <param name="HeapBytes">The memory that cannot move to the disk.</param>
internal readonly record struct StoreSize(long QuotaBytes, long HeapBytes)
{
    /// <summary>The results that sessions remember leave the heap by themselves, so they do not count there.</summary>
    public static StoreSize Of(KvStateMachine store) =>
        new(store.MemoryBytes, store.State.Memory.KeysBytes - store.State.Sessions.FoundBytes);

    public StoreSize Plus(StoreSize other) => new(QuotaBytes + other.QuotaBytes, HeapBytes + other.HeapBytes);

    public StoreSize Minus(StoreSize other) => new(QuotaBytes - other.QuotaBytes, HeapBytes - other.HeapBytes);

    /// <summary>The lower figure of each kind.</summary>
    public StoreSize AtMost(StoreSize other) =>
        new(Math.Min(QuotaBytes, other.QuotaBytes), Math.Min(HeapBytes, other.HeapBytes));

    /// <summary>The higher figure of each kind.</summary>
    public StoreSize AtLeast(StoreSize other) =>
        new(Math.Max(QuotaBytes, other.QuotaBytes), Math.Max(HeapBytes, other.HeapBytes));
}
