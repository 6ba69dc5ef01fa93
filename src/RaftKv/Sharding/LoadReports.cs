using System.Diagnostics.CodeAnalysis;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Wire;
using Protocol = RaftKv.Wire.Protocol;

namespace RaftKv.Sharding;

/// <summary>Converts between <see cref="ShardLoads"/> and the reports that nodes exchange.</summary>
internal static class LoadReports
{
    /// <summary>A petabyte. Sums and percentages of such figures cannot overflow.</summary>
    private const long MostBytes = 1L << 50;

    /// <summary>
    /// The key under which the controller keeps the limits of all nodes. After a power cut, nobody else knows those of
    /// a node that has not come back.
    /// </summary>
    public static KvKey LimitsKey { get; } = "limits";

    /// <summary>A report with nothing but the known limits.</summary>
    public static Protocol.LoadReport OfLimits(ShardLoads loads)
    {
        var report = new Protocol.LoadReport();
        foreach (var node in loads.Nodes)
        {
            if (node.Room is not { } room)
                continue;
            report.Limits.Add(new Protocol.NodeLimits
            {
                Node = node.Id,
                QuotaBytes = Math.Min(room.QuotaBytes, MostBytes),
                HeapBytes = Math.Min(room.HeapBytes, MostBytes),
            });
        }

        return report;
    }

    public static Protocol.ShardLoad Describe(ShardAccount shard) => new()
    {
        Shard = shard.Number,
        Applied = shard.Figures.Applied.Value,
        QuotaBytes = shard.Figures.Size.QuotaBytes,
        HeapBytes = shard.Figures.Size.HeapBytes,
        HistoryBytes = shard.Figures.HistoryBytes,
        IndexBytes = Math.Max(0, shard.Figures.IndexBytes),
        Members = { shard.Figures.Members },
    };

    /// <summary>Decodes a report from the network. It may contain anything.</summary>
    public static bool TryRead(ReadOnlySpan<byte> body, [NotNullWhen(true)] out Protocol.LoadReport? report) =>
        Body.TryParse(Protocol.LoadReport.Parser, body, out report, out _)
        && report.Limits.All(IsValid) && report.Shards.All(IsValid);

    /// <summary>Takes a report. Only a node's own word replaces limits that are known.</summary>
    public static void Learn(Protocol.LoadReport report, ShardLoads loads)
    {
        foreach (var limits in report.Limits)
        {
            var node = loads.Node(limits.Node);
            if (node.Room is null || limits.Node == report.Node)
                node.Room = new NodeRoom(limits.QuotaBytes, limits.HeapBytes);
        }

        foreach (var shard in report.Shards)
        {
            loads.Shard(shard.Shard).Learn(new ShardFigures(
                new LogIndex(shard.Applied), new StoreSize(shard.QuotaBytes, shard.HeapBytes), shard.HistoryBytes,
                shard.IndexBytes, [.. shard.Members]));
        }
    }

    private static bool IsValid(Protocol.NodeLimits limits) =>
        IsNode(limits.Node) && IsSize(limits.QuotaBytes) && IsSize(limits.HeapBytes);

    private static bool IsValid(Protocol.ShardLoad shard) =>
        shard is { Shard: > 0 and <= ShardMap.MaxShards, Applied: >= 0, Members.Count: <= Configuration.MaxMembers }
        && IsSize(shard.QuotaBytes) && IsSize(shard.HeapBytes) && IsSize(shard.HistoryBytes) && IsSize(shard.IndexBytes)
        && shard.Members.All(IsNode);

    private static bool IsNode(int id) => id is > 0 and < ReplicaId.Limit;

    private static bool IsSize(long bytes) => bytes is >= 0 and <= MostBytes;
}
