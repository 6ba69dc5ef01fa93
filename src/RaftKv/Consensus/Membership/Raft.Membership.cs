namespace RaftKv.Consensus;

// Changes of membership: paper §6; dissertation chapter 4.
public sealed partial class Raft
{
    private Progress[] _followers = [];
    private bool _hasRemovedMembers;
    private long _forgetRemovedAt = long.MaxValue;

    // A learner that starts on a busy machine may need a few timeouts before its first response.
    private const int TimeoutsUntilLearnerIsLost = 10;

    /// <summary>
    /// Whether this server may start elections: it is a voter in the committed configuration or in a later one. A
    /// server that is removed by an uncommitted change must still start elections, because it may be the only one that
    /// has this change (dissertation §4.2.2). It does not count its own vote then.
    /// </summary>
    private bool CanCampaign => _configurations.IsVoter(Id, CommitIndex) || _blocksElection;

    /// <summary>Whether a leader could begin a change of the members now.</summary>
    internal bool MayChangeMembers => ReasonToWait() is null;

    private void OnChangeMembership(long number, IReadOnlyList<MemberChange> changes, bool force, NodeId[] disconnected)
    {
        if (Role != Role.Leader)
        {
            _effects.Proposals.Add(new(number, ProposalStatus.NotLeader, LogIndex.Zero, Term));
            return;
        }

        var (status, reason) = CheckChange(changes, force, disconnected, out var next);
        if (status == ProposalStatus.Appended)
            Append(EntryKind.Configuration, ConfigurationCodec.Encode(next));
        var index = status == ProposalStatus.Appended ? Log.LastIndex : LogIndex.Zero;
        _effects.Proposals.Add(new(number, status, index, Term) { Reason = reason });
    }

    private (ProposalStatus Status, string? Reason) CheckChange(
        IReadOnlyList<MemberChange> changes, bool force, NodeId[] disconnected, out Configuration next)
    {
        next = Configuration;
        if (ReasonToWait() is { } wait)
            return (ProposalStatus.Busy, wait);
        if (ConfigurationChange.Begin(Configuration, changes, out next) is { } objection)
            return (ProposalStatus.Refused, objection);
        if (LearnerBehind(next, disconnected) is { } learner)
            return learner;
        return force ? (ProposalStatus.Appended, null) : RequireMajorities(next, disconnected);
    }

    private string? ReasonToWait()
    {
        // Until an entry of its own term is committed, a leader does not know whether another change is committed
        // (raft-dev, 2015: "bug in single-server membership changes").
        if (Log.TermAt(CommitIndex) != Term)
            return "the new leader has not committed an entry yet";
        if (Successor != NodeId.None)
            return $"the leader is transferring leadership to {Successor.Name}";
        return Configuration.IsJoint || _configurations.CurrentIndex > CommitIndex
            ? "another change of the members is still in progress"
            : null;
    }

    private (ProposalStatus Status, string Reason)? LearnerBehind(Configuration next, NodeId[] disconnected)
    {
        foreach (var (id, _, role) in next.Members)
        {
            if (role != MemberRole.IncomingVoter || Follower(id) is not { } learner)
                continue;
            var hasCaughtUp = learner.HasCaughtUp(_now, _options.ElectionTimeout.Ticks);
            if (hasCaughtUp && !disconnected.Contains(id))
                continue;
            return SilenceOfLostLearner(id) is { } silence
                ? (ProposalStatus.Refused, $"{id.Name} has not answered for {Seconds(silence)}")
                : hasCaughtUp ? (ProposalStatus.Busy, $"{id.Name} is not connected")
                : (ProposalStatus.Busy, DescribeCatchUp(learner).Text);
        }

        return null;
    }

    /// <summary>How long a learner has not answered, if that is too long to wait for it.</summary>
    internal TimeSpan? SilenceOfLostLearner(NodeId id)
    {
        if (Configuration.Find(id)?.Role != MemberRole.Learner || Follower(id) is not { } learner)
            return null;
        var silence = SilenceOf(learner);
        return silence >= _options.ElectionTimeout * TimeoutsUntilLearnerIsLost ? silence : null;
    }

    /// <summary>Completes a change of membership when its configuration is committed.</summary>
    private void OnCommitAdvanced()
    {
        if (_configurations.CurrentIndex > CommitIndex)
            return;
        if (Configuration.IsJoint && Log.TermAt(CommitIndex) == Term)
        {
            Append(EntryKind.Configuration, ConfigurationCodec.Encode(ConfigurationChange.End(Configuration)));
        }
        else if (HasLostVote && Log.TermAt(CommitIndex) == Term)
        {
            // Before a commit of its own term, a learner that leads does not know which voters answer.
            Leave();
        }
        else if (_hasRemovedMembers && _forgetRemovedAt == long.MaxValue)
        {
            // The next heartbeats tell removed members that their removal is committed, so that they stop their
            // elections.
            _forgetRemovedAt = _now + _options.ElectionTimeout.Ticks;
        }
    }

    /// <summary>Whether a committed configuration has removed this server's vote.</summary>
    private bool HasLostVote => !Configuration.IsVoter(Id) && _configurations.CurrentIndex <= CommitIndex;

    private void ForgetRemovedMembers()
    {
        (_hasRemovedMembers, _forgetRemovedAt) = (false, long.MaxValue);
        _followers = [.. _followers.Where(follower => !follower.IsRemoved)];
    }

    private void OnConfigurationChanged()
    {
        var former = _followers;
        var followers = new List<Progress>(Configuration.Members.Count);
        foreach (var member in Configuration.Members)
        {
            if (member.Id == Id)
                continue;
            var follower = Array.Find(former, follower => follower.Id == member.Id);
            if (follower is null)
            {
                follower = new Progress(member.Id, _options);
                follower.Restart(Log.LastIndex, _lastNumber + 1, _now);
            }

            follower.IsRemoved = false;
            followers.Add(follower);
        }

        if (Role == Role.Leader)
        {
            foreach (var left in former.Where(follower => Configuration.Find(follower.Id) is null))
            {
                left.IsRemoved = true;
                followers.Add(left);
            }
        }

        _hasRemovedMembers = followers.Exists(follower => follower.IsRemoved);
        _forgetRemovedAt = long.MaxValue;
        _followers = [.. followers.OrderBy(follower => follower.Id)];
        // Without followers, this leader needed no rounds, so its last round is too old.
        if (Role == Role.Leader && former.Length == 0)
            BeginRound();
    }
}
