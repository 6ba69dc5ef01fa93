namespace RaftKv.Consensus;

/// <summary>Decides when a server stands for election. All times are in ticks.</summary>
/// <remarks>
/// The rule: a server stands when neither a leader nor an election has made progress for a whole timeout. So the timer
/// restarts when the leader's data arrives, when this server votes or stands, and when it could not have stood before.
/// A request that this server refuses is no progress. Progress that needs a flush gets more time on slow disks. Only
/// the proof that the leader's process has ended shortens the wait: then the voters hurry, and stand in turns. The
/// only voter of a cluster does not wait at its start.
/// </remarks>
internal sealed class ElectionTimer(RaftOptions options, RandomBelow random)
{
    private const int TimeoutSteps = 1 << 16;

    private long _timeout;
    private long _hurryUntil = long.MinValue;

    /// <summary>When this server stands, unless it leads or is not a voter.</summary>
    public long Deadline { get; private set; }

    /// <summary>The time between two candidates that hurry. It is enough for a pre-vote.</summary>
    public long TurnTicks => Math.Max(1, options.HeartbeatInterval.Ticks / 6);

    private long ShortestTimeout => options.ElectionTimeout.Ticks;

    private int StepsBelowHighestPriority => RaftOptions.HighestPriority - options.ElectionPriority;

    /// <summary>
    /// Draws the timeout from [T, 2T), so that candidates rarely collide twice. A lower priority adds further timeouts.
    /// </summary>
    public void DrawTimeout() =>
        _timeout = ShortestTimeout + (ShortestTimeout * random(TimeoutSteps) / TimeoutSteps)
            + (ShortestTimeout * StepsBelowHighestPriority);

    /// <summary>Waits for a whole timeout from now.</summary>
    public void Restart(long now) => Deadline = now + _timeout;

    /// <summary>Leaves the other voters the time to flush their votes.</summary>
    public void WaitForVotes(long now, long diskStretch) => WaitUntil(now + (_timeout * diskStretch));

    /// <summary>Waits for longer than any timeout of a rival with the same priority and disk.</summary>
    public void WaitForRival(long now, long diskStretch) =>
        Deadline = now + ((_timeout + ShortestTimeout) * diskStretch);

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

    /// <summary>Ends the hurry early, because there is a leader.</summary>
    public void EndHurry() => _hurryUntil = long.MinValue;

    /// <summary>Stops the timer of a server that will never stand again.</summary>
    public void Stop()
    {
        Deadline = long.MaxValue;
        EndHurry();
    }

    private void WaitUntil(long time) => Deadline = Math.Max(Deadline, time);
}
