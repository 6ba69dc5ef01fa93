namespace RaftKv.Consensus;

// Paper §5.3 and §5.4.2.
public sealed partial class Raft
{
    /// <summary>Whether this server leads, and has not sent its commit index to a follower that keeps up.</summary>
    internal bool HasUnannouncedCommit => IsUnannounced(CommitIndex);

    /// <summary>The same for the commit of an earlier entry.</summary>
    internal bool IsUnannounced(LogIndex committed)
    {
        foreach (var follower in _followers)
        {
            if (LacksCommit(follower, committed))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Commits the entries that a quorum has stored durably, if the last of them has the current term (paper figure 8).
    /// </summary>
    private void AdvanceCommit()
    {
        var reached = new LogIndex(Configuration.Reached(_matchOf));
        if (reached > CommitIndex && Log.TermAt(reached) == Term)
            CommitTo(reached);
        _backlog.Settle(Log, LogIndex.Min(CommitIndex, DurableIndex));
        OnCommitAdvanced();
    }

    private bool LacksCommit(Progress follower, LogIndex committed) =>
        Role == Role.Leader && follower.State == ReplicationState.Replicate && follower.SentCommit < committed;

    private void AnnounceCommit()
    {
        foreach (var follower in _followers)
        {
            // A follower that is behind learns of the commit with its next entries.
            if (LacksCommit(follower, CommitIndex) && follower.Next > Log.LastIndex)
                SendAppend(follower, ++_lastNumber, default);
        }
    }

    private void CommitTo(LogIndex index) => CommitIndex = LogIndex.Max(CommitIndex, index);

    private void OnApplied(LogIndex index)
    {
        CheckApplied(index);
        AppliedIndex = index;
    }
}
