namespace RaftKv.Consensus;

// On a narrow link, heartbeats and their responses wait behind entries. The driver reports that such a link still
// carries data, and that counts as contact. It confirms no round, so reads and leases do not rely on it.
public sealed partial class Raft
{
    /// <summary>
    /// For how many election timeouts the data of other groups explains a peer's silence. Their data shows that the
    /// peer's node runs, but not that its replica of this group does.
    /// </summary>
    private const int TimeoutsBehindOtherGroups = 100;

    /// <summary>When the leader's last message for this group, or a part of one, arrived.</summary>
    private long _lastMessageAt;

    /// <summary>Whether a heartbeat or its response is late. Until then, a busy link is no news.</summary>
    internal bool IsOverdue(NodeId peer, long now)
    {
        var due = now - _options.HeartbeatInterval.Ticks;
        return Role == Role.Leader ? Follower(peer)?.Contact.FollowedAt < due : peer == Leader && _lastContact < due;
    }

    private void OnLinkBusy(NodeId peer, Term term)
    {
        if (Role == Role.Leader && Follower(peer) is { } follower)
            OnLinkBusy(follower, term);
        else if (Role == Role.Follower && peer == Leader)
            OnLeadersLinkBusy(term);
    }

    private void OnLeadersLinkBusy(Term term)
    {
        if (term == Term)
        {
            Follow(Leader);
        }
        else if (MayWaitBehindOtherGroups(_lastMessageAt))
        {
            _lastContact = _now;
            _electionTimer.Restart(_now);
        }
    }

    private void OnLinkBusy(Progress follower, Term term)
    {
        if (term == Term)
        {
            follower.Contact.Heard(_now);
            follower.Contact.DataAdvanced(_now);
            follower.StoredAt = _now;
            ExtendTransfer(follower);
        }
        else if (MayWaitBehindOtherGroups(follower.Contact.LastMessageAt))
        {
            follower.Contact.DataAdvanced(_now);
        }
    }

    /// <summary>
    /// A backlog lets a leader notice later that it has lost its quorum. If the followers still hear it, it makes up
    /// for that by saving them their election timeout. It has stepped down, so no lease relies on that timeout.
    /// </summary>
    private void HandOverAfterBacklog()
    {
        var hadBacklog = Configuration.Reached(_followedAt) >= _rounds.ConfirmedAt + _options.HeartbeatInterval.Ticks;
        var successor = BestSuccessor();
        // The successor of a transfer may stand already, and a second one would split the vote.
        if (hadBacklog && successor != NodeId.None && Successor == NodeId.None)
            Send(new Message(Id, successor, Term, ++_lastNumber, default(TimeoutNow)));
    }

    private bool MayWaitBehindOtherGroups(long since) =>
        _now - since < _options.ElectionTimeout.Ticks * TimeoutsBehindOtherGroups;
}
