using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>What a node tells the others about its limits, and how much of them it uses.</summary>
internal sealed record NodeReport
{
    /// <summary>Larger figures would overflow in a sum. No machine has them.</summary>
    private const long MostBytes = 1L << 60;

    /// <summary>The disk; <see langword="null"/> if its free space is unknown, and no write has found it full.</summary>
    public DiskReport? Disk { get; init; }

    /// <summary>The limit of the heap; 0: none, or the node has no shards.</summary>
    public long HeapBytes { get; init; }

    /// <summary>The quota for all shards of the node; 0: none, or the node has no shards.</summary>
    public long QuotaBytes { get; init; }

    /// <summary>The shards of the node.</summary>
    public IReadOnlyList<ShardSize> Shards { get; init; } = [];

    /// <summary>Whether the report restricts nothing.</summary>
    public bool IsEmpty => this is { Disk: null, HeapBytes: 0, QuotaBytes: 0, Shards.Count: 0 };

    /// <returns><see langword="null"/> if the frame is malformed.</returns>
    public static NodeReport? Read(in Frame frame)
    {
        if (!Body.TryParse(Protocol.NodeReport.Parser, frame.Body, out var message, out _))
            return null;
        if (message.Disk is not null && !Enum.IsDefined((DiskShortage)message.Disk.Shortage))
            return null;
        return new NodeReport
        {
            Disk = message.Disk is { } disk ? Read(disk) : null,
            HeapBytes = SizeOf(message.HeapBytes),
            QuotaBytes = SizeOf(message.QuotaBytes),
            Shards = [.. message.Shards.Select(Read)],
        };
    }

    public ReadOnlySpan<byte> Write(FrameWriter frames)
    {
        var message = new Protocol.NodeReport
        {
            Disk = Disk is null ? null : ToProtocol(Disk),
            HeapBytes = HeapBytes,
            QuotaBytes = QuotaBytes,
            Shards = { Shards.Select(ToProtocol) },
        };
        return Body.Write(frames, FrameKind.PeerMessage, 0, message, new Route(ServiceId.Reports, GroupId.First));
    }

    private static long SizeOf(long bytes) => Math.Clamp(bytes, 0, MostBytes);

    private static ShardSize Read(Protocol.ShardSize shard) =>
        new(new GroupId(shard.Group), SizeOf(shard.StoreBytes), SizeOf(shard.KeysBytes));

    private static DiskReport Read(Protocol.DiskReport disk) =>
        new(Math.Clamp(disk.SurplusBytes, -MostBytes, MostBytes), (DiskShortage)disk.Shortage)
        {
            GroupsWithSpace = [.. disk.GroupsWithSpace.Select(group => new GroupId(group))],
            WaitingGroups = [.. disk.WaitingGroups.Select(group => new GroupId(group))],
        };

    private static Protocol.ShardSize ToProtocol(ShardSize shard) =>
        new() { Group = shard.Group.Value, StoreBytes = shard.StoreBytes, KeysBytes = shard.KeysBytes };

    private static Protocol.DiskReport ToProtocol(DiskReport disk) => new()
    {
        SurplusBytes = disk.SurplusBytes,
        Shortage = (int)disk.Shortage,
        GroupsWithSpace = { disk.GroupsWithSpace.Select(group => group.Value) },
        WaitingGroups = { disk.WaitingGroups.Select(group => group.Value) },
    };
}

/// <summary>The size of a shard on the node that reports it.</summary>
/// <param name="Group">The shard.</param>
/// <param name="StoreBytes">Its size, as the quota counts it.</param>
/// <param name="KeysBytes">The heap that its keys take.</param>
internal readonly record struct ShardSize(GroupId Group, long StoreBytes, long KeysBytes);
