using RaftKv.Server;
using RaftKv.Wire;

namespace RaftKv.Sharding;

/// <summary>Converts between <see cref="ShardLoads"/> and the reports that nodes exchange.</summary>
internal static class LoadReports
{
    /// <summary>A report with all known limits, and with the figures of some shards.</summary>
    public static LoadReport Create(ShardLoads loads, IEnumerable<ShardAccount> shards)
    {
        List<NodeLimits> limits = [];
        foreach (var node in loads.Nodes)
        {
            if (node.Room is { } room)
                limits.Add(new NodeLimits(node.Id, room.QuotaBytes, room.HeapBytes, node.IsFirstHand));
        }

        return new LoadReport(limits, [.. shards.Select(shard => Describe(shard.Number, shard.Figures))]);
    }

    /// <summary>The report that the controller stores. Whoever reads it later cannot tell how old it is.</summary>
    public static LoadReport CreateStored(ShardLoads loads) =>
        new([.. Create(loads, shards: []).Limits.Select(limits => limits with { IsFirstHand = false })], []);

    /// <summary>Takes a report.</summary>
    public static void Learn(LoadReport report, ShardLoads loads)
    {
        foreach (var limits in report.Limits)
        {
            var node = loads.Node(limits.Node);
            var room = new NodeCapacity(limits.QuotaBytes, limits.HeapBytes);
            if (limits.Node == report.Node)
                node.TakeOwnLimits(room);
            else
                node.TakeRelayedLimits(room, limits.IsFirstHand);
        }

        foreach (var shard in report.Shards)
        {
            var size = new StoreSize(shard.QuotaBytes, shard.HeapBytes);
            loads.Shard(shard.Shard)
                .Learn(new ShardFigures(shard.Applied, size, shard.HistoryBytes, shard.IndexBytes, shard.Members));
        }
    }

    private static ShardLoad Describe(int shard, ShardFigures figures) => new(
        shard, figures.Applied, figures.Size.QuotaBytes, figures.Size.HeapBytes, figures.HistoryBytes,
        figures.IndexBytes, figures.Members);
}
