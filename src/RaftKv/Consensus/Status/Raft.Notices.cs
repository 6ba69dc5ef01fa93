namespace RaftKv.Consensus;

// Events that should be explained to operators.
public sealed partial class Raft
{
    private void Report(NoticeKind kind, NodeId peer = default, long value = 0) =>
        _effects.Notices.Add(new(kind, peer, value));

    private void StepDown(NoticeKind reason, NodeId peer = default, long value = 0)
    {
        Report(reason, peer, value);
        BecomeFollower();
    }

    private void ForgetLeader()
    {
        if (Leader != NodeId.None)
            Report(NoticeKind.LeaderSilent, Leader, _now - _lastContact);
        Leader = NodeId.None;
    }

    /// <summary>
    /// If the process was paused, the clock says nothing about the other servers or this server's disk. So the pause
    /// does not count. But a follower that was silent before it has not answered since.
    /// </summary>
    private void NoticeLateness(long now)
    {
        var late = now - NextDeadline;
        if (late < _options.ElectionTimeout.Ticks / 2)
            return;
        Report(NoticeKind.LoopLate, value: late);
        _durability.RestartClock(now);
        // The deadline stays in the past until the timer fires, and other inputs may come first.
        var pause = Math.Min(late, now - _now);
        foreach (var follower in _followers)
        {
            follower.Contact.Heard(Math.Min(now, follower.AnsweredAt + pause));
            follower.StoredAt += pause;
        }
    }

    /// <summary>Reports each follower whose condition has changed since the last round.</summary>
    private void NoticeFollowers()
    {
        foreach (var follower in _followers)
        {
            MeasureStall(follower);
            if (IsFarBehind(follower))
                follower.FarBehindAt = _now;
            var silence = _now - follower.AnsweredAt;
            var condition = silence >= _options.ElectionTimeout.Ticks ? NoticeKind.FollowerSilent
                : HasLostData(follower) ? NoticeKind.FollowerLostData
                : follower.State == ReplicationState.Snapshot ? NoticeKind.FollowerNeedsSnapshot
                : NoticeKind.FollowerReplicates;
            if (condition == follower.Condition || follower.IsRemoved)
                continue;
            follower.Condition = condition;
            Report(condition, follower.Id, silence);
        }
    }
}
