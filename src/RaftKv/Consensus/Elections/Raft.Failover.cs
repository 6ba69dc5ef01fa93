namespace RaftKv.Consensus;

// Elections without a timeout. A refused connection shows that the leader's process has ended, unless a firewall lies.
// So each voter needs its own refusal, and a leader that may hold a lease is always waited for.
public sealed partial class Raft
{
    /// <summary>The last term whose leader has declared that it takes no lease. A restart forgets it.</summary>
    private Term _termWithoutLease;

    /// <summary>The term of the last hand-over that this server knows of, and until when it expects a result.</summary>
    private (Term Term, long Until) _handOver;

    /// <summary>Whether this server knows that it has no leader, and expects another one within milliseconds.</summary>
    internal bool IsReplacingLeader => Leader == NodeId.None && _electionTimer.IsHurrying(_now);

    /// <summary>Whether requests wait for the end of a failover or a hand-over. No vote depends on this.</summary>
    internal bool AwaitsLeader => IsReplacingLeader || AwaitsSuccessor;

    /// <summary>When requests stop waiting for a hand-over; <see cref="long.MaxValue"/> if they do not wait.</summary>
    internal long HandOverDeadline => AwaitsSuccessor ? _handOver.Until : long.MaxValue;

    /// <summary>
    /// Whether this server has a leader, as its clients see it. A voter without data gets heartbeats, but no entries.
    /// </summary>
    internal bool HasLeaderAndData => Leader != NodeId.None && !IsBlank;

    /// <summary>
    /// Whether further changes will come. A removed follower still knows its leader, but gets none. Nor does a removed
    /// leader, once it hands over.
    /// </summary>
    internal bool ExpectsChanges => HasLeaderAndData && (TakesCommands || !IsRemoved);

    /// <summary>
    /// Whether this server has a leader, as monitoring sees it: one that sends it data. A new member has such a leader
    /// while it receives its first snapshot. A voter without data has none, so it raises an alert.
    /// </summary>
    internal bool ReportsLeader => Leader != NodeId.None && (!IsBlank || _incomingSnapshot != LogIndex.Zero);

    /// <summary>Whether a request can count on a leader, now or after a failover or a hand-over.</summary>
    internal bool ExpectsLeader => HasLeaderAndData || AwaitsLeader;

    /// <summary>Whether this server needs no other for an election.</summary>
    internal bool IsOnlyVoter => Configuration is { IsJoint: false, Voters: [var only] } && only == Id;

    /// <summary>A server that has left the voters may never hear the successor.</summary>
    private bool AwaitsSuccessor =>
        Leader == NodeId.None && _handOver.Term == Term && _now < _handOver.Until && CanCampaign;

    /// <summary>Whether this server has missed two heartbeats in a row, so that an election may be near.</summary>
    internal bool MissesLeader(long now) =>
        Role != Role.Leader && now - _lastContact >= 2 * _options.HeartbeatInterval.Ticks;

    /// <param name="server">The server that refuses connections; none at the start of this one.</param>
    private void OnGone(NodeId server)
    {
        // The only voter has no leader to wait for, and no rival.
        if (server == NodeId.None && IsOnlyVoter)
            _electionTimer.StandBy(Math.Max(_now, _promisedUntil));
        // Without these options, a single server could depose a leader that the others still hear.
        if (!_options.PreVote || !_options.CheckQuorum || Role != Role.Follower || !CanCampaign || server != Leader)
            return;
        // In term 0, this server has never answered a leader, so no lease relies on it.
        if (server == NodeId.None ? Term != Term.Zero : _termWithoutLease != Term)
            return;
        if (server != NodeId.None)
            Report(NoticeKind.LeaderGone, server);
        Leader = NodeId.None;
        _electionTimer.Hurry(_now, [.. Configuration.Voters.Where(voter => voter != server)]);
    }

    /// <summary>Notes that a leader has asked for the election of this term.</summary>
    private void NoteHandOver()
    {
        if (_handOver.Term != Term)
            _handOver = (Term, _now + (_options.ElectionTimeout.Ticks * DiskStretch));
    }

    /// <summary>Gives a candidate that has this server's pre-vote the time to ask for the vote.</summary>
    private void YieldToCandidate()
    {
        if (IsReplacingLeader && Role == Role.Follower)
            _electionTimer.WaitForCandidate(_now);
    }
}
