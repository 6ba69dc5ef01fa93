using System.ComponentModel;

namespace RaftKv.Consensus;

/// <summary>
/// Asks whether the receiver would vote for this server in the next term (dissertation §9.6). The receiver's state does
/// not change, even if the terms differ.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct PreVote(LogIndex LastLogIndex, Term LastLogTerm)
{
    /// <inheritdoc/>
    public override string ToString() =>
        $"would you vote for me? My last entry is {LastLogIndex} of term {LastLogTerm}";
}

/// <summary>The response to <see cref="PreVote"/>. It is not a promise.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct PreVoteReply(bool Granted)
{
    /// <inheritdoc/>
    public override string ToString() => Granted ? "would vote" : "would not vote";
}

/// <summary>A candidate asks for a vote (paper §5.2, §5.4.1).</summary>
/// <param name="LastLogIndex">The last entry of the candidate's log.</param>
/// <param name="LastLogTerm">Its term.</param>
/// <param name="IsTransfer">
/// Whether the leader has told the candidate to start the election. Then servers vote even if they hear that leader.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct RequestVote(LogIndex LastLogIndex, Term LastLogTerm, bool IsTransfer = false)
{
    /// <inheritdoc/>
    public override string ToString() =>
        $"vote for me: my last entry is {LastLogIndex} of term {LastLogTerm}"
        + (IsTransfer ? ", and the leader wants me to take over" : "");
}

/// <summary>The response to <see cref="RequestVote"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct VoteReply(bool Granted)
{
    /// <inheritdoc/>
    public override string ToString() => Granted ? "votes" : "refuses its vote";
}

/// <summary>
/// Replicates entries. Without entries it is a heartbeat (paper §5.3). <paramref name="Entries"/> follow
/// <paramref name="PrevIndex"/> without gaps. <paramref name="Round"/> is the leader's newest heartbeat round.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct AppendEntries(
    LogIndex PrevIndex, Term PrevTerm, LogIndex Commit, ReadOnlyMemory<LogEntry> Entries, long Round = 0)
{
    /// <summary>The leader's promise to answer no read by a lease in this term.</summary>
    internal bool TakesNoLease { get; init; }

    /// <summary>Describes the entries by their indexes and terms.</summary>
    public override string ToString()
    {
        var entries = Entries.Span;
        var what = entries.Length switch
        {
            0 => "heartbeat",
            1 => $"append entry {entries[0].Index} of term {entries[0].Term}",
            _ => $"append entries {entries[0].Index} to {entries[^1].Index} of terms {entries[0].Term} to "
                + $"{entries[^1].Term}",
        };
        return $"{what} after entry {PrevIndex} of term {PrevTerm}, commit {Commit}, round {Round}";
    }
}

/// <summary>The response to <see cref="AppendEntries"/>.</summary>
/// <param name="Accepted">
/// Whether the previous entry matched, so that the follower's log now contains the entries.
/// </param>
/// <param name="Index">
/// If accepted, the last index that matches the leader's log. If rejected, the highest index at which the logs may
/// still match, which saves the leader many attempts (end of paper §5.3).
/// </param>
/// <param name="ConflictTerm">
/// If rejected, the follower's term at <paramref name="Index"/>; 0 if it has no entry there.
/// </param>
/// <param name="Round">
/// The round of the request. Accepted or not, the sender recognized this leader after the round had begun.
/// </param>
/// <param name="IsBlank">
/// Whether the follower has no configuration. Then it was never added to the cluster, or it has lost its data. Only set
/// if rejected.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct AppendReply(
    bool Accepted, LogIndex Index, Term ConflictTerm, long Round = 0, bool IsBlank = false)
{
    /// <summary>How long after the request the sender elects nobody else; see <see cref="Lease"/>.</summary>
    internal TimeSpan Promise { get; init; }

    /// <summary>
    /// How much of its snapshot, or else of the committed entries, a member that is behind has yet to apply.
    /// </summary>
    internal int UnappliedKilobytes { get; init; }

    /// <inheritdoc/>
    public override string ToString() => Accepted
        ? $"has entries up to {Index}, round {Round}"
            + (UnappliedKilobytes > 0 ? $", has yet to apply {UnappliedKilobytes} kB" : "")
        : $"refuses: the logs agree up to entry {Index} of term {ConflictTerm} at best, round {Round}"
            + (IsBlank ? ", knows no configuration" : "");
}

/// <summary>
/// Sends a piece of the leader's snapshot to a follower that needs entries before the leader's first one (paper §7).
/// </summary>
/// <param name="Snapshot">The snapshot's id. Pieces of different snapshots are never mixed.</param>
/// <param name="Offset">The offset of the piece in bytes.</param>
/// <param name="TotalBytes">The snapshot's length in bytes.</param>
/// <param name="Data">The piece.</param>
/// <param name="Configuration">The configuration that applied at the snapshot. The core adds it.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct InstallSnapshot(
    SnapshotId Snapshot, long Offset, long TotalBytes, ReadOnlyMemory<byte> Data, Configuration? Configuration = null)
{
    /// <inheritdoc/>
    public override string ToString() =>
        $"snapshot {Snapshot}, bytes {Offset} to {Offset + Data.Length} of {TotalBytes}";
}

/// <summary>The response to <see cref="InstallSnapshot"/>.</summary>
/// <param name="Snapshot">The snapshot's id.</param>
/// <param name="NextOffset">The offset of the next byte that the follower needs.</param>
/// <param name="Installed">Whether the follower's durable state now includes <see cref="SnapshotId.Index"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct SnapshotReply(SnapshotId Snapshot, long NextOffset, bool Installed)
{
    /// <inheritdoc/>
    public override string ToString() => Installed
        ? $"has installed snapshot {Snapshot}"
        : $"needs snapshot {Snapshot} from byte {NextOffset} on";
}

/// <summary>
/// A follower's request for the index that it must have applied to answer its waiting reads (dissertation §6.4).
/// <paramref name="ByLease"/>: the leader may confirm them by its lease.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ReadIndex(bool ByLease)
{
    /// <inheritdoc/>
    public override string ToString() =>
        $"which entry must I apply before I read{(ByLease ? ", by your lease" : "")}?";
}

/// <summary>
/// The response to <see cref="ReadIndex"/>. The leader sends it when it has confirmed that it led after the request had
/// arrived. <paramref name="Index"/> is 0 if it cannot confirm that.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ReadIndexReply(LogIndex Index)
{
    /// <inheritdoc/>
    public override string ToString() =>
        Index == LogIndex.Zero ? "cannot say what to read" : $"read after entry {Index}";
}

/// <summary>The leader's order to its successor to start an election at once (dissertation §3.10).</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct TimeoutNow
{
    /// <inheritdoc/>
    public override string ToString() => "stand for election now";
}
