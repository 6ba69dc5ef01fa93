using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// The one rule of what fits a node, for writes, moves, restores and recoveries. A load <em>grows</em> until it reaches
/// the quota, or the heap's part for keys. The node <em>holds</em> a good deal more, so an equal node can take over
/// from a full one. Only the heap can be <em>too small</em>.
/// </summary>
/// <param name="QuotaBytes">The node's quota; 0: none.</param>
/// <param name="HeapBytes">The limit of its heap; 0: none.</param>
internal readonly record struct NodeCapacity(long QuotaBytes, long HeapBytes)
{
    /// <summary>Whether the node needs memory for two states while it restores a snapshot.</summary>
    public bool HoldsTwoStates { get; init; }

    public bool HasLimit => QuotaBytes > 0 || HeapBytes > 0;

    /// <summary>The size at which the node's shards stop growing.</summary>
    private StoreSize FullSize =>
        new(QuotaBytes > 0 ? QuotaBytes : long.MaxValue, Math.Max(1, StoreBytes - Policy.HistoryIndexBytes));

    private long StoreBytes => HoldsTwoStates ? Policy.SmallStoreBytes : Policy.StoreBytes;

    private long OverdraftBytes => HoldsTwoStates ? 0 : Policy.OverdraftBytes;

    private MemoryPolicy Policy => new(HeapBytes);

    /// <summary>The limits of a node with these options.</summary>
    public static NodeCapacity Of(KvOptions node) => new(node.Limits.MaxStoreBytes, node.Memory?.LimitBytes ?? 0);

    /// <summary>How much a load may still grow. A figure is negative if the load exceeds that limit.</summary>
    public StoreSize FreeWith(StoreSize load) => FullSize.Minus(load);

    /// <summary>How full the node is with a load. From 1 on, its shards refuse to grow.</summary>
    public double FullnessWith(StoreSize load) => Math.Max(PartOfQuota(load), PartOfHeap(load));

    /// <summary>Whether a load reaches the limit of the heap before the quota.</summary>
    public bool IsLimitedByHeap(StoreSize load) => PartOfHeap(load) >= PartOfQuota(load);

    /// <summary>Says why the node could run out of memory with a load; <see langword="null"/> if it holds it.</summary>
    public string? WhyTooSmallFor(StoreSize load) => load.HeapBytes - OverdraftBytes <= StoreBytes
        ? null
        : $"keys and short values need {(load.HeapBytes >> 20) + 1} MiB of memory, and a heap of "
            + $"{HeapBytes >> 20} MiB holds at most {(StoreBytes + OverdraftBytes) >> 20} MiB of them";

    /// <summary>Says how much a load takes of the limit that it reaches first.</summary>
    public string Describe(int node, StoreSize load)
    {
        var percent = (long)Math.Round(100 * FullnessWith(load));
        return IsLimitedByHeap(load)
            ? $"keys and short values fill {percent} % of the {Text(FullSize.HeapBytes)} that the heap of node {node} "
                + "has for them"
            : $"shards fill {percent} % of the quota of node {node}, which is {Text(QuotaBytes)}";
    }

    private static string Text(long bytes) => bytes >= 1 << 20 ? $"{bytes >> 20} MiB" : $"{bytes >> 10} KiB";

    private double PartOfQuota(StoreSize load) => QuotaBytes > 0 ? (double)load.QuotaBytes / QuotaBytes : 0;

    private double PartOfHeap(StoreSize load) => HeapBytes > 0 ? (double)load.HeapBytes / FullSize.HeapBytes : 0;
}
