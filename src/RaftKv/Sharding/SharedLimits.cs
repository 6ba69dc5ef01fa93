using RaftKv.Scheduling;
using RaftKv.Server;

namespace RaftKv.Sharding;

/// <summary>
/// Divides each node's history, and the heap for its index, among the node's shards. Each may use what the others
/// leave. All replicas of a shard keep the same history, so the node that leaves the least decides.
/// </summary>
internal static class SharedLimits
{
    /// <summary>Sets the limits of the shards that run here, from the present sizes of all.</summary>
    /// <param name="historyBytes">The history of a node; 0: it has no limit of its own.</param>
    /// <param name="loads">All nodes and shards.</param>
    /// <param name="servers">The shards that run here.</param>
    public static void Divide(long historyBytes, ShardLoads loads, IEnumerable<KvServer> servers)
    {
        if (historyBytes == 0)
            return;
        var figures = loads.Shards.SelectMany(shard => shard.Holders, (shard, node) => (node.Id, shard.Figures))
            .ToLookup(copy => copy.Id, copy => copy.Figures);
        var shares = loads.Nodes.ToDictionary(node => node.Id, node => SharesOn(node, [.. figures[node.Id]]));
        foreach (var server in servers)
        {
            if (server.Memory.Shard?.Holders is not [_, ..] holders)
                continue;
            server.LimitHistory(
                holders.Min(node => shares[node.Id].History), holders.Min(node => shares[node.Id].Index));
        }

        (long History, long Index) SharesOn(NodeLoad node, ShardFigures[] shards)
        {
            var indexBytes = node.Room is { HeapBytes: > 0 } room
                ? new MemoryPolicy(room.HeapBytes).HistoryIndexBytes
                : long.MaxValue;
            return (
                FairShare(historyBytes, [.. shards.Select(shard => shard.HistoryBytes)]),
                FairShare(indexBytes, [.. shards.Select(shard => shard.IndexBytes)]));
        }
    }

    /// <summary>The max-min fair share: short histories stay whole, and the long ones divide the rest evenly.</summary>
    private static long FairShare(long limit, long[] histories)
    {
        var rest = limit;
        var sharers = Math.Max(1, histories.Length);
        foreach (var bytes in histories.Order())
        {
            if (sharers == 1 || bytes > rest / sharers)
                break;
            rest -= Math.Max(0, bytes);
            sharers--;
        }

        return Math.Max(1, rest / sharers);
    }
}
