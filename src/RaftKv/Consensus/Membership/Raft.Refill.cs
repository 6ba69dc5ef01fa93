namespace RaftKv.Consensus;

// When a follower without data may get the log, and how. README.md has the argument.
public sealed partial class Raft
{
    /// <summary>
    /// Whether a demoted voter has lost its data, and waits for a snapshot from after its demotion. The driver then
    /// takes one.
    /// </summary>
    /// <param name="applied">The last entry that such a snapshot would contain.</param>
    internal bool NeedsSnapshotForRefill(LogIndex applied)
    {
        if (Role != Role.Leader)
            return false;
        foreach (var follower in _followers)
        {
            if (follower is { IsBlank: true, IsRemoved: false } && IsVoterSinceSnapshot(follower)
                && !_configurations.IsVoter(follower.Id, applied))
                return true;
        }

        return false;
    }

    private bool MayFill(Progress blank)
    {
        // A voter has lost its log and its votes. With new entries, it could vote again in a term in which it has
        // already voted. Its removal changes nothing until it is committed: others may still count its vote.
        // After a demotion, a candidate that has missed it still counts that vote, so a part of the log is not enough.
        if (blank.IsRemoved || IsVoterSinceSnapshot(blank))
            return false;
        // A later leader may have promoted a learner before its loss. A round from after the loss rules that out.
        return _rounds.Confirmed > blank.BlankSinceRound;
    }

    /// <summary>Entries from before the snapshot may name the follower as a voter, so it gets none of them.</summary>
    private bool MustBeginWithSnapshot(Progress follower) => follower.IsBlank && Snapshot.Index > LogIndex.Zero;

    private bool IsVoterSinceSnapshot(Progress follower) => _configurations.IsVoter(follower.Id, Snapshot.Index);
}
