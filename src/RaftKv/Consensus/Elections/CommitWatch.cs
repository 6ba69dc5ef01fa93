namespace RaftKv.Consensus;

/// <summary>
/// Measures for how long a follower's leader has committed nothing, although the follower has stored further entries
/// for it. It also remembers a leader that the follower has left for that reason. All times are in ticks.
/// </summary>
internal sealed class CommitWatch(RaftOptions options)
{
    /// <summary>In election timeouts: long enough for the follower's promise to end, and for an election.</summary>
    public const int TimeoutsOfAbsence = 3;

    // In election timeouts.
    private const int LeastPatience = 3;
    private const int MostPatience = 96;

    private Term _term;
    private LogIndex _commit;
    private long _round;
    private long _roundHeardAt;
    private long _absentUntil = long.MinValue;
    private bool _hasLeft;
    private int _patience = LeastPatience;

    /// <summary>The length of the stall at the leader's last round.</summary>
    public long Stall { get; private set; }

    private long Timeout => options.ElectionTimeout.Ticks;

    /// <summary>Notes a message of the leader.</summary>
    /// <param name="term">The leader's term.</param>
    /// <param name="append">The message.</param>
    /// <param name="stored">The last entry of that leader's log that is durable here.</param>
    /// <param name="now">The time.</param>
    public void Heard(Term term, in AppendEntries append, LogIndex stored, long now)
    {
        _absentUntil = long.MinValue;
        if (term != _term)
            BeginTerm(term, append.Commit);
        else if (append.Commit > _commit)
            NoteCommit(append.Commit);
        else if (stored <= _commit)
            Stall = 0;
        else if (append.Round > _round)
            // A narrow link or a pause spreads old messages over a long time. So only rounds count, and none for long.
            Stall += Math.Min(now - _roundHeardAt, Timeout / 2);
        if (append.Round <= _round)
            return;
        _round = append.Round;
        _roundHeardAt = now;
    }

    /// <summary>Whether the leader of a term has stalled for too long.</summary>
    /// <param name="term">The current term.</param>
    /// <param name="stretch">How many times longer than usual this server's own slow disk lets it wait.</param>
    public bool IsOverdue(Term term, long stretch) => term == _term && Stall >= Timeout * _patience * stretch;

    /// <summary>Leaves the leader. The stall goes on, so the follower may leave it again right afterwards.</summary>
    public void Leave(long now)
    {
        _absentUntil = now + (Timeout * TimeoutsOfAbsence);
        _hasLeft = true;
    }

    /// <summary>Whether a message is from the leader that the follower has left, and shows no new commit.</summary>
    public bool Ignores(in Message message, long now) => now < _absentUntil && ShowsNoCommit(message);

    /// <summary>Whether a message is from the watched leader, and shows no new commit.</summary>
    public bool ShowsNoCommit(in Message message) =>
        message.Kind == MessageKind.AppendEntries && message.Term == _term && message.AppendEntries.Commit <= _commit;

    /// <summary>
    /// The successor of a stalled leader gets twice the time, until a commit is quick again. So a cluster whose commits
    /// are only slow still completes them.
    /// </summary>
    private void BeginTerm(Term term, LogIndex commit)
    {
        if (_hasLeft)
            _patience = Math.Min(2 * _patience, MostPatience);
        _term = term;
        _round = -1;
        EndStall(commit);
    }

    private void NoteCommit(LogIndex commit)
    {
        if (Stall < Timeout)
            _patience = LeastPatience;
        EndStall(commit);
    }

    private void EndStall(LogIndex commit)
    {
        _commit = commit;
        _hasLeft = false;
        Stall = 0;
    }
}
