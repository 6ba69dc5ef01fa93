using RaftKv.Consensus;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Lets a state grow without a voter whose heap its application has filled, if a majority has memory to spare. Such a
/// leader hands over. Such a follower is <em>left behind</em>: it takes no commands until the leader's state fits.
/// </summary>
/// <remarks>
/// A voter that is left behind helps no more than a dead one. So that happens only when the state grows, and only if
/// the majority can go much further. A server that has the heap for itself is never left behind, because only the
/// passing work of clients can fill it. Neither is a shard, whose node has one heap for all of them.
/// </remarks>
internal sealed class VoterHeaps(
    IReplica replica, OwnCeiling own, HeapReports reports, MemoryAccount account, HeapMonitor heap)
{
    /// <summary>The size of a store when this leader first met a voter that it has outgrown.</summary>
    private long? _storeBytesAtShortage;

    /// <summary>A voter whose whole heap is nearly full, and that still takes commands.</summary>
    public NodeId? FullVoter => FindVoter(static (heaps, voter) => heaps.HoldsBack(voter));

    /// <summary>A voter that the state has outgrown, and that still takes commands.</summary>
    public NodeId? OutgrownVoter => own.IsShared ? FindVoter(static (heaps, each) => heaps.IsOutgrown(each)) : null;

    /// <summary>How far the state may grow until it reaches the lowest ceiling that a voter has reported.</summary>
    public long FreeBytes => replica.Members.Ceiling.Members is var known && !known.Any()
        ? long.MaxValue
        : known.Where(member => Raft.Configuration.IsVoter(member) && !IsLeftBehind(member))
            .Min(voter => CeilingOf(voter) - own.StateBytes) ?? long.MaxValue;

    private Raft Raft => replica.Raft;

    /// <summary>Whether a voter is known to have little memory for the state to grow.</summary>
    public bool IsShort(NodeId voter) => heap.IsFull(voter) || own.IsNear(CeilingOf(voter));

    /// <inheritdoc cref="IReplicaOwner.IsLeftBehind"/>
    public bool IsLeftBehind(NodeId voter) =>
        voter == Raft.Id ? own.IsLeftBehind : replica.Members.Ceiling[voter] is { Value.IsLeftBehind: true };

    /// <summary>Lets the state grow without a voter that it has outgrown, if a majority has memory to spare.</summary>
    /// <returns>Whether a follower was left behind.</returns>
    public bool TryOutgrow()
    {
        if (Raft.Role != Role.Leader || OutgrownVoter is not { } voter
            || !VoterPresence.IsMajority(Raft, HasSpareMemory))
            return false;
        if (IsOutgrown(Raft.Id))
        {
            replica.Leadership.TryHandOver(HandOverCause.FullHeap, HasSpareMemory);
            return false;
        }

        reports.LeaveBehind(voter);
        return true;
    }

    /// <summary>Notes a write that may add keys. It leaves no voter behind while the store keeps its size.</summary>
    /// <returns>The voter for whose heap the write must wait; <see langword="null"/> if it need not.</returns>
    public NodeId? JudgeWrite()
    {
        _storeBytesAtShortage = OutgrownVoter is null ? null : _storeBytesAtShortage ?? own.StateBytes;
        if (FullVoter is not null || own.StateBytes > _storeBytesAtShortage + account.Policy.SteadyBytes)
            TryOutgrow();
        return FullVoter;
    }

    /// <summary>Reports this member's ceiling. Call it regularly.</summary>
    public void EndRound()
    {
        if (Raft.Role != Role.Leader)
            _storeBytesAtShortage = null;
        reports.Report();
    }

    private NodeId? FindVoter(Func<VoterHeaps, NodeId, bool> counts)
    {
        foreach (var member in Raft.Configuration.Members)
        {
            if (member.Role != MemberRole.Learner && counts(this, member.Id))
                return member.Id;
        }

        return null;
    }

    private long? CeilingOf(NodeId voter) =>
        !own.IsShared ? null : voter == Raft.Id ? own.Bytes : replica.Members.Ceiling[voter]?.Value.CeilingBytes;

    private bool HoldsBack(NodeId voter) => heap.IsFull(voter) && !IsLeftBehind(voter);

    private bool IsOutgrown(NodeId voter) => own.StateBytes >= CeilingOf(voter) && !IsLeftBehind(voter);

    private bool HasSpareMemory(NodeId voter) => !IsShort(voter) && VoterPresence.IsPresent(Raft, voter);
}
