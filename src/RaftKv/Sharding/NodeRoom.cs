using RaftKv.Scheduling;

namespace RaftKv.Sharding;

/// <summary>The size of one or more shards.</summary>
/// <param name="StoreBytes">The bytes that count towards a quota.</param>
/// <param name="MemoryBytes">The heap that their keys and short values take.</param>
internal readonly record struct ShardLoad(long StoreBytes, long MemoryBytes);

/// <summary>The room that a node has for all its shards.</summary>
/// <param name="QuotaBytes">Its quota; 0: none.</param>
/// <param name="Memory">The shares of its heap.</param>
internal readonly record struct NodeRoom(long QuotaBytes, MemoryPolicy Memory)
{
    private long KeysBytes => Memory.StoreBytes - Memory.HistoryIndexBytes;

    /// <summary>Says why a heap cannot hold so many keys at all; <see langword="null"/> if it can.</summary>
    public static string? LackOfHeap(MemoryPolicy memory, long keysBytes) => keysBytes > memory.ShardKeysBytes
        ? $"its keys would take {Above(keysBytes)} MiB, and its heap holds at most {memory.ShardKeysBytes >> 20} MiB"
        : null;

    /// <summary>How full the node is with a load. From 1 on, it refuses writes.</summary>
    public double FullnessWith(ShardLoad load) => Math.Max(PartOfQuota(load), PartOfMemory(load));

    /// <summary>Names the limit that a load exceeds most.</summary>
    public string DescribeExcess(ShardLoad load) => PartOfQuota(load) > PartOfMemory(load)
        ? $"they take {Above(load.StoreBytes)} MiB, and its quota is {QuotaBytes >> 20} MiB"
        : $"their keys take {Above(load.MemoryBytes)} MiB of memory, and it has {KeysBytes >> 20} MiB for keys";

    private static long Above(long bytes) => (bytes >> 20) + 1;

    private double PartOfQuota(ShardLoad load) => QuotaBytes > 0 ? (double)load.StoreBytes / QuotaBytes : 0;

    private double PartOfMemory(ShardLoad load) => (double)load.MemoryBytes / KeysBytes;
}
