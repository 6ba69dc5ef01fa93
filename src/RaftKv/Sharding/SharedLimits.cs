using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Sharding;

/// <summary>Divides a node's quota and history among its shards. Each may use what the others leave.</summary>
internal static class SharedLimits
{
    /// <summary>Sets the limits of each shard from the present sizes of all.</summary>
    public static void Divide(KvOptions node, IReadOnlyList<KvServer> shards)
    {
        if (node.Limits.MaxStoreBytes > 0)
            DivideQuota(node.Limits.MaxStoreBytes, shards);
        if (node.MaxHistoryBytes == 0)
            return;
        var share = HistoryShare(node.MaxHistoryBytes, [.. shards.Select(shard => shard.StateMachine.HistoryBytes)]);
        foreach (var shard in shards)
            shard.LimitHistory(share);
    }

    /// <summary>The max-min fair share: short histories stay whole, and the long ones divide the rest evenly.</summary>
    private static long HistoryShare(long limit, long[] histories)
    {
        var rest = limit;
        var sharers = Math.Max(1, histories.Length);
        foreach (var bytes in histories.Order())
        {
            if (sharers == 1 || bytes > rest / sharers)
                break;
            rest -= bytes;
            sharers--;
        }

        return Math.Max(1, rest / sharers);
    }

    private static void DivideQuota(long quota, IReadOnlyList<KvServer> shards)
    {
        var free = quota - shards.Sum(shard => shard.StateMachine.MemoryBytes);
        foreach (var shard in shards)
        {
            var ownQuota = Math.Max(1, free + shard.StateMachine.MemoryBytes);
            shard.Settings.Limits = shard.Limits with { MaxStoreBytes = ownQuota };
        }
    }
}
