using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Hands over to the voter that the <see cref="SuccessorPolicy"/> chooses. Detectors only say why a replica should not
/// lead. The core chooses by itself only if its disk hangs, or if it has lost its vote.
/// </summary>
/// <remarks>
/// A leader takes no commands during a transfer, and an election follows. So no voter is chosen that is known to hand
/// back, and one that has failed is tried again only after a pause.
/// </remarks>
internal sealed class LeadershipPolicy(IReplica replica, ReplicaPeers peers, TimeProvider time)
{
    /// <summary>A successor that cannot serve hands back within so many election timeouts.</summary>
    private const int TimeoutsOfTrial = 8;

    /// <summary>The work for clients can make each leader slow in its turn, however long its successor stays.</summary>
    private HandOverPause _slowness;
    private bool _hasSuccessorOnTrial;

    /// <summary>Raised when a hand-over begins, with the successor.</summary>
    public event Action<HandOverCause, NodeId>? HandingOver;

    /// <summary>The outcome of the last transfer that this policy has begun.</summary>
    public Task<TransferStatus> LastTransfer { get; private set; } = Task.FromResult(TransferStatus.NotLeader);

    /// <summary>The voter for a leader that must go in any case; none if there is no voter.</summary>
    public NodeId BestSuccessor => SuccessorPolicy.Choose(Voters.Select(FactsOf), cause: null);

    private Raft Raft => replica.Raft;

    private MemberColumn<HandOverPause> Failures => replica.Members.Nodes.FailedHandOvers;

    private IEnumerable<Progress> Voters => Raft.Role == Role.Leader && !replica.IsStopped
        ? Raft.Followers.Where(follower => Raft.Configuration.IsVoter(follower.Id) && !follower.IsBlank)
        : [];

    /// <summary>The voters to which this replica would hand over now.</summary>
    public IEnumerable<Progress> Candidates(HandOverCause cause) => IsPaused(cause)
        ? []
        : Voters.Where(voter => SuccessorPolicy.IsFit(FactsOf(voter), cause, replica.Owner.Differs));

    /// <summary>Hands over if a voter is fit for it. A detector calls this for as long as the cause lasts.</summary>
    /// <param name="cause">Why this replica should not lead.</param>
    /// <param name="isFree">Whether a voter is free of that cause, if only the detector knows.</param>
    /// <returns>The successor; <see langword="null"/> if this replica stays.</returns>
    public NodeId? TryHandOver(HandOverCause cause, Func<NodeId, bool>? isFree = null)
    {
        if (IsPaused(cause) || Raft.Successor != NodeId.None)
            return null;
        var voters = Voters.Where(voter => isFree?.Invoke(voter.Id) != false).Select(FactsOf);
        var successor = SuccessorPolicy.Choose(voters, cause, replica.Owner.Differs);
        if (successor == NodeId.None)
            return null;
        if (cause is HandOverCause.AppliesSlowly or HandOverCause.AppliesNothing)
            _slowness = _slowness.Next(Raft);
        HandingOver?.Invoke(cause, successor);
        LastTransfer = replica.TransferAsync(successor);
        _hasSuccessorOnTrial = true;
        replica.Background.Run(stop => JudgeAsync(successor, stop), then: () => _hasSuccessorOnTrial = false);
        return successor;
    }

    private bool IsPaused(HandOverCause cause) =>
        _hasSuccessorOnTrial || (cause == HandOverCause.AppliesSlowly && !_slowness.IsOver(Raft, isUrgent: false));

    private VoterFacts FactsOf(Progress voter)
    {
        var pause = Failures[voter.Id]?.Value ?? default;
        return new VoterFacts(
            voter.Id, HasAnswered: voter.Round > 0,
            Silence: (double)(Raft.Now - voter.AnsweredAt) / Raft.Options.ElectionTimeout.Ticks,
            IsReachable: peers.WhyUnreachable(voter.Id) is null, Raft.AnswersInTime(voter), Raft.ConditionOf(voter),
            voter.Match, HasCommittedEntries: voter.Match >= Raft.CommitIndex,
            replica.Members.Nodes.Disk[voter.Id]?.Value.Report, replica.Owner.IsShortOfMemory(voter.Id),
            Differs: replica.Members.Class[voter.Id]?.Value is { Differs: true }, Failures: pause.CountAt(Raft),
            IsPauseOver: (pause.IsOver(Raft, isUrgent: true), pause.IsOver(Raft, isUrgent: false)));
    }

    /// <summary>A hand-over has failed unless the successor leads at the end of its trial.</summary>
    private async Task JudgeAsync(NodeId successor, CancellationToken stop)
    {
        var beganAt = Raft.Now;
        if (await LastTransfer is not (TransferStatus.Done or TransferStatus.TimedOut))
            return;
        for (var timeouts = 0; timeouts < TimeoutsOfTrial && Raft.Role != Role.Leader; timeouts++)
            await Task.Delay(replica.ElectionTimeout, time, stop);
        var last = Failures[successor]?.Value ?? default;
        if (Raft.Leader == successor)
            Failures.Forget(successor);
        // The hand-overs of several groups that were under way together count once.
        else if (last.CountAt(Raft) == 0 || last.At <= beganAt)
            Failures.Note(successor, last.Next(Raft));
    }
}
