using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Keeps the facts about other members that the core's <see cref="Progress"/> lacks, and decides when they expire. Each
/// group has a table. Those of one node share the columns about nodes, because a link carries one report for all.
/// </summary>
internal sealed class MemberTable(TimeProvider time, NodeColumns nodes)
{
    /// <summary>The facts about a member's node.</summary>
    public NodeColumns Nodes => nodes;

    /// <summary>The largest state that fits beside a member's application. Only a low one is reported.</summary>
    public MemberColumn<HeapReport> Ceiling { get; } = new(time, NodeColumns.TimeoutsOfHeap);

    /// <summary>The answer to the last question about the class; <see langword="null"/> if there was none.</summary>
    public MemberColumn<ClassReport?> Class { get; } = new(time);

    /// <summary>A reading of the wall clock, in Unix milliseconds. It outlasts the member's silence.</summary>
    public MemberColumn<long> Clock { get; } = new(time, timeouts: 30);

    /// <summary>How long a voter has taken for the entry that its leader times.</summary>
    public MemberColumn<TimeSpan> ApplyTime { get; } = new(time);

    /// <summary>Whether its election priority was below this leader's when it was asked last.</summary>
    public MemberColumn<bool> LowPriority { get; } = new(time);

    /// <summary>The limits and the shards of all nodes, in the table of a controller. They never expire.</summary>
    public ShardLoads Loads => field ??= new();
}

/// <summary>The columns of a <see cref="MemberTable"/> that are about nodes.</summary>
/// <param name="time">The clock.</param>
/// <param name="nodeOf">Returns the node of a replica.</param>
/// <param name="hasLink">Says whether there is a link to a node. The links are bounded, and so are the rows.</param>
internal sealed class NodeColumns(TimeProvider time, Func<NodeId, NodeId> nodeOf, Func<NodeId, bool> hasLink)
{
    /// <summary>A report on a heap outlasts the loss of the next one.</summary>
    public const int TimeoutsOfHeap = 3;

    /// <summary>The limit of the heap, from the connection of the last message; 0: none.</summary>
    public MemberColumn<long> HeapLimit { get; } = new(time, timeouts: null, nodeOf, hasLink);

    /// <summary>Has a fact while the whole heap is nearly full.</summary>
    public MemberColumn<bool> FullHeap { get; } = new(time, TimeoutsOfHeap, nodeOf, hasLink);

    /// <summary>The last report on the disk, and the bytes of this node's writes that had ended by then.</summary>
    public MemberColumn<(DiskReport Report, long EndedBytes)> Disk { get; } = new(time, timeouts: 10, nodeOf, hasLink);

    /// <summary>The rounds for which a follower has answered without such a report.</summary>
    public MemberColumn<int> RoundsWithoutDisk { get; } = new(time, timeouts: null, nodeOf);

    /// <summary>Has a fact if a write has waited there for a cut of the history. It ends with the round.</summary>
    public MemberColumn<bool> WantsCut { get; } = new(time, timeouts: null, nodeOf);

    /// <summary>The hand-overs that it did not take or keep. Their cause is a link or a disk.</summary>
    public MemberColumn<HandOverPause> FailedHandOvers { get; } = new(time, timeouts: null, nodeOf, hasLink);
}
