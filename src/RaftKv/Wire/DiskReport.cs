using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>A node's report on its disk, for the other nodes.</summary>
/// <param name="SurplusBytes">The space beyond what the next full snapshots and the log need, or its lack.</param>
/// <param name="Shortage">Whether space is missing, and for how long.</param>
internal sealed record DiskReport(long SurplusBytes, DiskShortage Shortage)
{
    /// <summary>Larger figures would overflow in a sum. No machine has them.</summary>
    private const long MostBytes = 1L << 60;

    /// <summary>The groups that the node leads, and in which a majority has the disk space to go on.</summary>
    public IReadOnlyList<GroupId> GroupsWithSpace { get; init; } = [];

    /// <summary>The groups in which the node has no room for the snapshot that the leader sends.</summary>
    public IReadOnlyList<GroupId> WaitingGroups { get; init; } = [];

    /// <summary>The groups in which the node takes no entries, to keep room for a snapshot.</summary>
    public IReadOnlyList<GroupId> PausedGroups { get; init; } = [];

    /// <summary>The length of the longest snapshot that the node could receive.</summary>
    public long RoomBytes { get; init; }

    /// <summary>By how much the node's states must shrink, so that it gets a surplus.</summary>
    public long LackingBytes { get; init; }

    /// <summary>Whether its log lacks space, too.</summary>
    public LogShortage Log { get; init; }

    /// <summary>Whether a write waits at the node until the leaders of its groups have cut their history.</summary>
    public bool WantsCut { get; init; }

    /// <returns><see langword="null"/> if the frame is malformed.</returns>
    public static DiskReport? Read(in Frame frame)
    {
        if (!Body.TryParse(Protocol.DiskReport.Parser, frame.Body, out var message, out _)
            || !Enum.IsDefined((DiskShortage)message.Shortage))
            return null;
        return new DiskReport(Math.Clamp(message.SurplusBytes, -MostBytes, MostBytes), (DiskShortage)message.Shortage)
        {
            GroupsWithSpace = [.. message.GroupsWithSpace.Select(group => new GroupId(group))],
            WaitingGroups = [.. message.WaitingGroups.Select(group => new GroupId(group))],
            PausedGroups = [.. message.PausedGroups.Select(group => new GroupId(group))],
            RoomBytes = message.RoomBytes,
            LackingBytes = Math.Clamp(message.LackingBytes, 0, MostBytes),
            Log = (LogShortage)Math.Clamp(message.LogShortage, (int)LogShortage.None, (int)LogShortage.Full),
            WantsCut = message.WantsCut,
        };
    }

    public ReadOnlySpan<byte> Write(FrameWriter frames)
    {
        var message = new Protocol.DiskReport
        {
            SurplusBytes = SurplusBytes,
            Shortage = (int)Shortage,
            GroupsWithSpace = { GroupsWithSpace.Select(group => group.Value) },
            WaitingGroups = { WaitingGroups.Select(group => group.Value) },
            PausedGroups = { PausedGroups.Select(group => group.Value) },
            RoomBytes = RoomBytes,
            LackingBytes = LackingBytes,
            LogShortage = (int)Log,
            WantsCut = WantsCut,
        };
        return Body.Write(frames, FrameKind.PeerMessage, 0, message, new Route(ServiceId.Reports, GroupId.First));
    }
}

/// <summary>How a node lacks the space for its next full snapshots. The numbers are part of the protocol.</summary>
internal enum DiskShortage
{
    /// <summary>It has the space.</summary>
    None = 0,

    /// <summary>It frees space by itself: a full snapshot replaces its changes and its log.</summary>
    Reclaiming = 1,

    /// <summary>Another program has just taken the space, and may give it back.</summary>
    Recent = 2,

    /// <summary>The disk is too small for the data.</summary>
    Lasting = 3,
}

/// <summary>How a node's log lacks space. The numbers are part of the protocol.</summary>
internal enum LogShortage
{
    /// <summary>It has room.</summary>
    None = 0,

    /// <summary>Its last room is for deletions and renewals.</summary>
    Tight = 1,

    /// <summary>It takes no command.</summary>
    Full = 2,
}
