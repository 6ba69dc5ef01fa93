namespace RaftKv.Consensus;

// A server that has lost its disk can keep no promise. To the others it looks like one that has crashed.
public sealed partial class Raft
{
    private readonly (LogIndex Commit, LogIndex Last) _atStart;

    /// <summary>Whether this server takes no part in its cluster any more.</summary>
    internal bool IsWithdrawn { get; private set; }

    /// <summary>Whether the commit index is this server's own decision. Only a backup may see its state.</summary>
    internal bool HasCommittedAlone { get; private set; }

    /// <summary>
    /// The last entry that a backup of last resort would have. A server forgets its commit index at a restart. So until
    /// it hears from a leader, any entry of its log may have been acknowledged.
    /// </summary>
    internal SnapshotId LastCopy => IsWithdrawn && (CommitIndex, LastIndex) == _atStart
        ? new SnapshotId(LastIndex, Log.LastTerm)
        : new SnapshotId(CommitIndex, Log.TermAt(CommitIndex));

    /// <summary>
    /// Makes this server a follower without a leader, between two batches. It stays one, because the driver then steps
    /// only the requests of callers: no message, no timer and no result of the disk.
    /// </summary>
    internal void Withdraw()
    {
        IsWithdrawn = true;
        BecomeFollower();
        _electionTimer.Stop();
    }

    /// <summary>Commits up to <see cref="LastCopy"/>, as a recovery from this server's files would.</summary>
    /// <remarks>
    /// The cluster may never commit those entries. That is safe, because the decision cannot spread. A withdrawn server
    /// sends no message and writes no file, so neither another server nor its own next start learns of it. It has
    /// appended nothing since its start, so no proposal waits for those entries, and it passes no read barrier.
    /// </remarks>
    internal void CommitAlone()
    {
        HasCommittedAlone |= LastCopy.Index > CommitIndex;
        CommitTo(LastCopy.Index);
    }
}
