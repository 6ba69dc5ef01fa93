using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>The part of a <see cref="NodeReport"/> about the disk.</summary>
/// <param name="SurplusBytes">The space beyond what the next full snapshots and the log need. It may be negative.</param>
/// <param name="Shortage">Whether space is missing, and for how long.</param>
internal sealed record DiskReport(long SurplusBytes, DiskShortage Shortage)
{
    /// <summary>The groups that the node leads, and in which a majority has the disk space to go on.</summary>
    public IReadOnlyList<GroupId> GroupsWithSpace { get; init; } = [];

    /// <summary>The groups in which the node has no room for the snapshot that the leader sends.</summary>
    public IReadOnlyList<GroupId> WaitingGroups { get; init; } = [];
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
