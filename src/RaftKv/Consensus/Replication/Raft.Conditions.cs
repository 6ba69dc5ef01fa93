namespace RaftKv.Consensus;

// The leader's view of each follower's condition. A follower says that it is behind, by the backlog in its replies. The
// leader sees by itself that one is stuck: it answers, but its log stands still.
public sealed partial class Raft
{
    /// <summary>For how many election timeouts a member may fail to keep up before its condition changes.</summary>
    internal const int TimeoutsOfCondition = 3;

    /// <summary>Whether the leader is sending this server a snapshot that it needs.</summary>
    internal bool AwaitsSnapshot => _incomingSnapshot > CommitIndex;

    /// <summary>The condition of a follower that answers. A silent one keeps that of its last reply.</summary>
    internal MemberCondition ConditionOf(Progress follower) =>
        HasStalled(follower, TimeoutsOfCondition) ? MemberCondition.Stuck
        : follower.UnappliedKilobytes > 0 ? MemberCondition.Behind
        : MemberCondition.Current;

    private bool HasStalled(Progress follower, int timeouts) =>
        StallOf(follower).Ticks >= _options.ElectionTimeout.Ticks * timeouts * DiskStretch;

    /// <summary>For how long a follower has answered, and has stored nothing of what it lacks.</summary>
    private TimeSpan StallOf(Progress follower) => TimeSpan.FromTicks(_now - follower.StoredAt);

    /// <summary>
    /// Only committed entries count, which others have stored. So nobody is stuck while all disks are equally slow.
    /// </summary>
    private void MeasureStall(Progress follower)
    {
        var waitsForLeader = follower.State == ReplicationState.Snapshot && _isPaced;
        var owesNothing = follower.Match >= CommitIndex || waitsForLeader
            || IsSilent(follower) || HasLostData(follower);
        if (follower.TakeAdvance() || owesNothing)
            follower.StoredAt = _now;
    }
}
