using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Asks the leader for its status while a follower's reads are slow. If the leader is no further, all members are
/// equally slow, and clients would gain nothing elsewhere. All times are in ticks.
/// </summary>
internal sealed class LeaderComparison(IReplicaLoop replica, Raft raft, IOtherMembers? others, Func<long> now)
{
    private bool _isAsking;
    private long _askedAt;

    /// <summary>The leader's applied index at a question. It is kept until the follower reaches it.</summary>
    private (LogIndex Index, long AskedAt)? _goal;

    /// <summary>When the leader last answered, or else when the comparison began.</summary>
    public long ContactAt { get; private set; }

    /// <summary>Whether the leader has said that it cannot count on this follower.</summary>
    public bool IsGivenUp { get; private set; }

    /// <summary>How many more entries the leader had applied when it last answered.</summary>
    public long Lag { get; private set; }

    /// <summary>When the next question is due.</summary>
    public long NextQuestionAt =>
        _isAsking || raft.Role != Role.Follower || raft.Leader == NodeId.None ? long.MaxValue : _askedAt + Timeout;

    private long Timeout => raft.Options.ElectionTimeout.Ticks;

    private long Patience => Raft.TimeoutsOfCondition * Timeout;

    /// <summary>Forgets the leader's answers. The first question follows after an election timeout.</summary>
    public void Restart(long at)
    {
        _askedAt = at;
        ContactAt = at;
        IsGivenUp = false;
        Lag = 0;
        _goal = null;
    }

    public void AskIfDue(long at)
    {
        if (at >= NextQuestionAt)
            Ask(at);
    }

    /// <summary>Whether the follower has just reached, in time, what its leader had applied.</summary>
    public bool TakeSuccess(long at)
    {
        if (_goal is not var (index, askedAt) || !HasReached(index))
            return false;
        _goal = null;
        return at - askedAt < Patience && !IsGivenUp && raft.ExpectsChanges;
    }

    /// <summary>
    /// Whether the follower has an entry, and has applied it or only waits to hear of its commit. If the leader needed
    /// this follower's answer, that news waits behind the link's whole backlog, as it would for any other follower.
    /// </summary>
    private bool HasReached(LogIndex index) =>
        replica.Applied >= index || (raft.AgreedIndex >= index && replica.Applied >= raft.CommitIndex);

    // A method of its own, so that only a turn which asks allocates the closure.
    private void Ask(long at)
    {
        _isAsking = true;
        _askedAt = at;
        replica.Background.Run(_ => AskAsync(at), then: replica.ScheduleTurn);
    }

    private async Task AskAsync(long askedAt)
    {
        var status = others is null
            ? null
            : await others.AskStatusAsync(raft.Leader, TimeSpan.FromTicks(Patience - Timeout));
        _isAsking = false;
        // An answer from before the last restart says nothing.
        if (status is not { Role: Role.Leader } || status.Term < raft.Term || askedAt != _askedAt)
            return;
        ContactAt = now();
        Lag = status.Applied - replica.Applied;
        IsGivenUp = status.Followers.Any(each => each.Id == raft.Id && !each.Works(TimeSpan.FromTicks(Patience)));
        if (_goal is not { } goal || askedAt - goal.AskedAt >= Patience)
            _goal = (status.Applied, askedAt);
    }
}
