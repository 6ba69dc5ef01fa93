namespace RaftKv.Consensus;

/// <summary>Decides when a server stands for election. All times are in ticks.</summary>
/// <remarks>
/// The rule: a server stands when neither a leader nor an election has made progress for a whole timeout. So the timer
/// restarts when the leader's data arrives, when this server votes or stands, and when it could not have stood before.
/// A request that this server refuses is no progress. Progress that needs a flush gets more time on slow disks. Only
/// the proof that the leader's process has ended shortens the wait: then the voters hurry, and stand in turns. The
/// only voter of a cluster does not wait at its start. When elections keep failing, priorities count no longer, and a
/// candidate that is refused for its term tries again soon.
/// </remarks>
internal sealed class ElectionTimer(RaftOptions options, RandomBelow random)
{
    private const int TimeoutSteps = 1 << 16;

    /// <summary>The second term without a leader shows that a whole election has failed.</summary>
    private const int TermsUntilFailing = 2;

    private long _drawnTimeout;
    private int _termsWithoutLeader;
    private long _hurryUntil = long.MinValue;

    /// <summary>When this server stands, unless it leads or is not a voter.</summary>
    public long Deadline { get; private set; }

    /// <summary>The time between two candidates that hurry. It is enough for a pre-vote.</summary>
    public long TurnTicks => Math.Max(1, options.HeartbeatInterval.Ticks / 6);

    private long ShortestTimeout => options.ElectionTimeout.Ticks;

    private int StepsBelowHighestPriority => RaftOptions.HighestPriority - options.ElectionPriority;

    private bool AreElectionsFailing => _termsWithoutLeader >= TermsUntilFailing;

    /// <summary>
    /// A lower priority adds further timeouts, but only at first. Otherwise a preferred server that cannot win would
    /// always come first, and restart this timer by getting its vote.
    /// </summary>
    private long Timeout => _drawnTimeout + (AreElectionsFailing ? 0 : ShortestTimeout * StepsBelowHighestPriority);

    /// <summary>Draws the timeout from [T, 2T), so that candidates rarely collide twice.</summary>
    public void DrawTimeout() =>
        _drawnTimeout = ShortestTimeout + (ShortestTimeout * random(TimeoutSteps) / TimeoutSteps);

    /// <summary>Notes a new term, which has no leader yet.</summary>
    public void EnterTerm()
    {
        _termsWithoutLeader = Math.Min(_termsWithoutLeader + 1, TermsUntilFailing);
        DrawTimeout();
    }

    /// <summary>
    /// Stands again soon, because a voter has answered with a higher term. Without pre-votes, a voter that cannot win
    /// raises its term at each timeout. If it does not know this server, a request after a whole timeout may always
    /// be too late. A leader of that term has a heartbeat interval to be heard first.
    /// </summary>
    public void Overtake(long now)
    {
        if (AreElectionsFailing)
            StandBy(now + options.HeartbeatInterval.Ticks);
    }

    /// <summary>Waits for a whole timeout from now.</summary>
    public void Restart(long now) => Deadline = now + Timeout;

    /// <summary>Leaves the other voters the time to flush their votes.</summary>
    public void WaitForVotes(long now, long diskStretch) => WaitUntil(now + (Timeout * diskStretch));

    /// <summary>Waits for longer than any timeout of a rival with the same priority and disk.</summary>
    public void WaitForRival(long now, long diskStretch) =>
        Deadline = now + ((Timeout + ShortestTimeout) * diskStretch);

    /// <summary>Leaves the other voters the time for a few elections, even if they have the lowest priority.</summary>
    public void WaitForAllOthers(long now, long diskStretch) =>
        Deadline = now + (((2 * _drawnTimeout) + (ShortestTimeout * (RaftOptions.HighestPriority + 2))) * diskStretch);

    /// <summary>Leaves a candidate that hurries the time to ask for this server's vote.</summary>
    public void WaitForCandidate(long now) => WaitUntil(now + options.HeartbeatInterval.Ticks);

    /// <summary>Stands in this server's turn among the remaining voters: by priority, and then by id.</summary>
    public void Hurry(long now, NodeId[] voters)
    {
        _hurryUntil = now + ShortestTimeout;
        var turn = voters.Count(voter => voter < options.Id) + (voters.Length * StepsBelowHighestPriority);
        Deadline = Math.Min(Deadline, now + (turn * TurnTicks));
    }

    /// <summary>Stands at this time at the latest.</summary>
    public void StandBy(long time) => Deadline = Math.Min(Deadline, time);

    public bool IsHurrying(long now) => now < _hurryUntil;

    /// <summary>Ends the hurry, and lets the priority count again, because there is a leader.</summary>
    public void EndElections()
    {
        _hurryUntil = long.MinValue;
        _termsWithoutLeader = 0;
    }

    /// <summary>Stops the timer of a server that will never stand again.</summary>
    public void Stop()
    {
        Deadline = long.MaxValue;
        EndElections();
    }

    private void WaitUntil(long time) => Deadline = Math.Max(Deadline, time);
}
