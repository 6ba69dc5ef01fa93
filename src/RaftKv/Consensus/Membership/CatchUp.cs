namespace RaftKv.Consensus;

/// <summary>
/// Measures whether a follower keeps up (dissertation §4.2.1). In each round, the follower receives everything that the
/// leader's log contained when the round began. It has caught up if a round took less than an election timeout. Then
/// writes wait for it no longer than they would for an election.
/// </summary>
internal sealed class CatchUp
{
    private LogIndex _goal;
    private long _began;
    private long _lastRound;

    public void Restart(LogIndex lastIndex, long now) => (_goal, _began, _lastRound) = (lastIndex, now, long.MaxValue);

    /// <summary>Forgets the last round, because the follower has a snapshot to restore.</summary>
    public void Interrupt() => _lastRound = long.MaxValue;

    /// <summary>
    /// Records that the follower has the log up to <paramref name="match"/>, and the leader up to
    /// <paramref name="lastIndex"/>.
    /// </summary>
    public void Reached(LogIndex match, LogIndex lastIndex, long now)
    {
        if (match >= _goal)
            (_goal, _began, _lastRound) = (lastIndex, now, now - _began);
    }

    /// <summary>Whether the last round was short enough, and the current one still can be.</summary>
    public bool IsDone(long now, long roundMost) => _lastRound < roundMost && now - _began < roundMost;
}
