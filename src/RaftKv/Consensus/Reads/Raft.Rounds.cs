namespace RaftKv.Consensus;

// Detects which servers still follow: dissertation §6.2.
public sealed partial class Raft
{
    private readonly HeartbeatRounds _rounds = new();
    private readonly Func<NodeId, long> _roundOf;
    private readonly Func<NodeId, long> _followedAt;

    /// <summary>The heartbeat rounds of this server's last leadership.</summary>
    internal HeartbeatRounds Rounds => _rounds;

    /// <summary>The time of the last step.</summary>
    internal long Now => _now;

    /// <summary>Begins a round. Its messages are sent at the end of the batch.</summary>
    private void BeginRound()
    {
        _heartbeatDue = true;
        // All groups of a node send their heartbeats at the same quarters of the interval. So one write to a connection
        // carries the heartbeats of many groups, and they wake the receiver once.
        var quarter = Math.Max(1, _options.HeartbeatInterval.Ticks / 4);
        _heartbeatDeadline = (_now + _options.HeartbeatInterval.Ticks) / quarter * quarter;
        _rounds.Begin(_now);
        // A single voter is a quorum by itself, whether or not its learners respond.
        ConfirmRounds();
    }

    /// <summary>The time since the follower's last response.</summary>
    private TimeSpan SilenceOf(Progress follower) => TimeSpan.FromTicks(_now - follower.AnsweredAt);

    private void ConfirmRounds() => _rounds.Confirm(Configuration.Reached(_roundOf));

    /// <summary>
    /// Whether this leader has lost its quorum. Then it cannot commit, and its clients should find another leader.
    /// </summary>
    private bool HasLostQuorum =>
        _options.CheckQuorum && _now - _rounds.ConfirmedAt >= _options.ElectionTimeout.Ticks
        && Configuration.Reached(_followedAt) <= _now - _options.ElectionTimeout.Ticks;
}
