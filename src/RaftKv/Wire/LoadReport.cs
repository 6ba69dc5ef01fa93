using Google.Protobuf;
using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>A node's report on its limits and shards, for the other nodes.</summary>
/// <param name="Limits">The limits of all nodes that the sender knows.</param>
/// <param name="Shards">The sender's replicas.</param>
internal sealed record LoadReport(IReadOnlyList<NodeLimits> Limits, IReadOnlyList<ShardLoad> Shards)
{
    /// <summary>A petabyte. Sums and percentages of such figures cannot overflow.</summary>
    private const long MostBytes = 1L << 50;

    /// <summary>The fingerprint of the cluster; 0: the sender has no data yet.</summary>
    public ulong Founding { get; init; }

    /// <summary>The id of the sender; 0: the report comes from the controller's store.</summary>
    public int Node { get; init; }

    /// <summary>Decodes bytes from the network. They may contain anything.</summary>
    /// <returns><see langword="null"/> if they are no report.</returns>
    public static LoadReport? Decode(ReadOnlySpan<byte> bytes)
    {
        if (!Body.TryParse(Protocol.LoadReport.Parser, bytes, out var message, out _))
            return null;
        if (!message.Limits.All(limits => IsId(limits.Node)) || !message.Shards.All(IsValid))
            return null;
        return new LoadReport([.. message.Limits.Select(Read)], [.. message.Shards.Select(Read)])
        {
            Founding = message.Founding,
            Node = message.Node,
        };
    }

    public byte[] Encode() => new Protocol.LoadReport
    {
        Founding = Founding,
        Node = Node,
        Limits = { Limits.Select(ToProtocol) },
        Shards = { Shards.Select(ToProtocol) },
    }.ToByteArray();

    private static bool IsId(int id) => id is > 0 and < ReplicaId.Limit;

    private static bool IsValid(Protocol.ShardLoad shard) =>
        IsId(shard.Shard) && shard is { Applied: >= 0, Members.Count: <= Configuration.MaxMembers }
        && shard.Members.All(IsId);

    private static long SizeOf(long bytes) => Math.Clamp(bytes, 0, MostBytes);

    private static NodeLimits Read(Protocol.NodeLimits limits) =>
        new(limits.Node, SizeOf(limits.QuotaBytes), SizeOf(limits.HeapBytes), limits.IsFirstHand);

    private static ShardLoad Read(Protocol.ShardLoad shard) => new(
        shard.Shard, new LogIndex(shard.Applied), SizeOf(shard.QuotaBytes), SizeOf(shard.HeapBytes),
        SizeOf(shard.HistoryBytes), SizeOf(shard.IndexBytes), [.. shard.Members]);

    private static Protocol.NodeLimits ToProtocol(NodeLimits limits) => new()
    {
        Node = limits.Node,
        QuotaBytes = limits.QuotaBytes,
        HeapBytes = limits.HeapBytes,
        IsFirstHand = limits.IsFirstHand,
    };

    private static Protocol.ShardLoad ToProtocol(ShardLoad shard) => new()
    {
        Shard = shard.Shard,
        Applied = shard.Applied.Value,
        QuotaBytes = shard.QuotaBytes,
        HeapBytes = shard.HeapBytes,
        HistoryBytes = shard.HistoryBytes,
        IndexBytes = shard.IndexBytes,
        Members = { shard.Members },
    };
}

/// <summary>The limits of a node in a <see cref="LoadReport"/>.</summary>
/// <param name="Node">The id of the node.</param>
/// <param name="QuotaBytes">Its quota; 0: none.</param>
/// <param name="HeapBytes">Its heap; 0: no limit.</param>
/// <param name="IsFirstHand">Whether the sender has them from that node itself.</param>
internal readonly record struct NodeLimits(int Node, long QuotaBytes, long HeapBytes, bool IsFirstHand = false);

/// <summary>A replica in a <see cref="LoadReport"/>. <c>shards.proto</c> explains the figures.</summary>
internal readonly record struct ShardLoad(
    int Shard, LogIndex Applied, long QuotaBytes, long HeapBytes, long HistoryBytes, long IndexBytes,
    IReadOnlyList<int> Members);
