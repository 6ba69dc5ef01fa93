namespace RaftKv.Consensus;

/// <summary>
/// Measures for how long a follower's leader has committed nothing, although the follower has stored further entries
/// for it. It also remembers a leader that the follower has left for that reason. All times are in ticks.
/// </summary>
internal sealed class CommitWatch(RaftOptions options)
{
    /// <summary>In election time-outs: long enough for the follower's promise to end, and for an election.</summary>
    public const int TimeoutsOfAbsence = 3;

    // In election time-outs.
    private const int LeastPatience = 3;
    private const int MostPatience = 96;

    private Term _term;
    private LogIndex _commit;
    private long _heardAt;
    private long _stalledSince;
    private long _absentUntil = long.MinValue;
    private int _patience = LeastPatience;

    /// <summary>The length of the stall at the leader's last message. Silence since then is no part of it.</summary>
    public long Stall => _heardAt - _stalledSince;

    private long Timeout => options.ElectionTimeout.Ticks;

    /// <summary>Notes a message of the leader.</summary>
    /// <param name="term">The leader's term.</param>
    /// <param name="commit">The leader's commit index.</param>
    /// <param name="stored">The last entry of that leader's log that is durable here.</param>
    /// <param name="now">The time.</param>
    public void Heard(Term term, LogIndex commit, LogIndex stored, long now)
    {
        var isNewLeader = term != _term;
        var hasCommitted = !isNewLeader && commit > _commit;
        if (hasCommitted && Stall < Timeout)
            _patience = LeastPatience;
        if (isNewLeader || hasCommitted)
            _commit = commit;
        if (isNewLeader || hasCommitted || stored <= _commit)
            _stalledSince = now;
        _term = term;
        _heardAt = now;
        _absentUntil = long.MinValue;
    }

    /// <summary>Forgets the stall so far.</summary>
    public void Restart(long now) => _stalledSince = _heardAt = now;

    /// <summary>Whether the leader of a term has stalled for too long.</summary>
    /// <param name="term">The current term.</param>
    /// <param name="stretch">How many times longer than usual this server's own slow disk lets it wait.</param>
    public bool IsOverdue(Term term, long stretch) => term == _term && Stall >= Timeout * _patience * stretch;

    /// <summary>
    /// Leaves the leader. The next one gets twice the time, until a commit is quick again. So a cluster whose commits
    /// are only slow still completes them.
    /// </summary>
    public void Leave(long now)
    {
        _absentUntil = now + (Timeout * TimeoutsOfAbsence);
        _patience = Math.Min(2 * _patience, MostPatience);
        Restart(_absentUntil);
    }

    /// <summary>Whether a message is from the leader that the follower has left, and shows no new commit.</summary>
    public bool Ignores(in Message message, long now) =>
        now < _absentUntil && message.Kind == MessageKind.AppendEntries && message.Term == _term
        && message.AppendEntries.Commit <= _commit;
}
