using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Decides whether a leader hands over, and to whom. Detectors only say why it should not lead. The core chooses by
/// itself only if its disk hangs, or if it has lost its vote.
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
    public NodeId BestSuccessor => Voters.MaxBy(RankOf)?.Id ?? NodeId.None;

    private Raft Raft => replica.Raft;

    private IEnumerable<Progress> Voters => Raft.Role == Role.Leader && !replica.IsStopped
        ? Raft.Followers.Where(follower => Raft.Configuration.IsVoter(follower.Id) && !follower.IsBlank)
        : [];

    /// <summary>The voters to which this replica would hand over now.</summary>
    public IEnumerable<Progress> Candidates(HandOverCause cause)
    {
        var isPaused = cause == HandOverCause.AppliesSlowly && !_slowness.IsOver(Raft, isUrgent: false);
        return isPaused || _hasSuccessorOnTrial ? [] : Voters.Where(voter => IsFit(voter, cause));
    }

    /// <summary>Hands over if a voter is fit for it. A detector calls this for as long as the cause lasts.</summary>
    /// <param name="cause">Why this replica should not lead.</param>
    /// <param name="isFree">Whether a voter is free of that cause, if only the detector knows.</param>
    /// <returns>The successor; <see langword="null"/> if this replica stays.</returns>
    public NodeId? TryHandOver(HandOverCause cause, Func<NodeId, bool>? isFree = null)
    {
        var best = Candidates(cause).Where(voter => isFree?.Invoke(voter.Id) != false).MaxBy(RankOf);
        if (best is not { Id: var successor } || Raft.Successor != NodeId.None)
            return null;
        if (cause is HandOverCause.AppliesSlowly or HandOverCause.AppliesNothing)
            _slowness = _slowness.Next(Raft);
        HandingOver?.Invoke(cause, successor);
        LastTransfer = replica.TransferAsync(successor);
        _hasSuccessorOnTrial = true;
        replica.Background.Run(stop => JudgeAsync(successor, stop), then: () => _hasSuccessorOnTrial = false);
        return successor;
    }

    private bool IsFit(Progress voter, HandOverCause cause)
    {
        var isUrgent = cause is not (HandOverCause.Imbalance or HandOverCause.AppliesSlowly);
        // Each command waits while such a leader hands over, so it does that only to a voter that is ready.
        var needsReady = cause is HandOverCause.Imbalance or HandOverCause.MachineWaits;
        return voter.Round > 0 && SilenceOf(voter) < 1 && Raft.ConditionOf(voter) != MemberCondition.Stuck
            && (!needsReady || (IsCurrent(voter) && voter.Match >= Raft.CommitIndex))
            && (isUrgent || ShortageOf(voter) == DiskShortage.None)
            && (!replica.Owner.Differs(voter.Id) || replica.Owner.Differs(Raft.Id))
            && peers.FailedSuccessors.Of(voter.Id).IsOver(Raft, isUrgent);
    }

    /// <summary>
    /// Ranks first by whether a voter would serve, then by whether it would stay, and then by its speed. One that
    /// answers late may be too far from the others. One that reports no disk comes after those known to have space.
    /// </summary>
    private (bool, bool, bool, bool, int, bool, bool, bool, long, LogIndex) RankOf(Progress voter) => (
        peers.WhyUnreachable(voter.Id) is null && (Raft.AnswersInTime(voter) || SilenceOf(voter) < 0.5),
        !replica.Owner.Differs(voter.Id),
        IsCurrent(voter),
        ShortageOf(voter) < DiskShortage.Recent && !replica.Owner.IsShortOfMemory(voter.Id),
        -peers.FailedSuccessors.Of(voter.Id).CountAt(Raft),
        peers.DiskOf(voter.Id) is not null,
        Raft.AnswersInTime(voter),
        voter.Match >= Raft.CommitIndex,
        peers.DiskOf(voter.Id)?.SurplusBytes ?? 0,
        voter.Match);

    private bool IsCurrent(Progress voter) => Raft.ConditionOf(voter) == MemberCondition.Current;

    private DiskShortage ShortageOf(Progress voter) => peers.DiskOf(voter.Id)?.Shortage ?? DiskShortage.None;

    /// <summary>The time since a voter's last answer, in election timeouts.</summary>
    private double SilenceOf(Progress voter) =>
        (double)(Raft.Now - voter.AnsweredAt) / Raft.Options.ElectionTimeout.Ticks;

    /// <summary>A hand-over has failed unless the successor leads at the end of its trial.</summary>
    private async Task JudgeAsync(NodeId successor, CancellationToken stop)
    {
        var beganAt = Raft.Now;
        if (await LastTransfer is not (TransferStatus.Done or TransferStatus.TimedOut))
            return;
        for (var timeouts = 0; timeouts < TimeoutsOfTrial && Raft.Role != Role.Leader; timeouts++)
            await Task.Delay(replica.ElectionTimeout, time, stop);
        if (Raft.Leader == successor)
            peers.FailedSuccessors.Forget(successor);
        else
            peers.FailedSuccessors.Add(successor, beganAt, Raft);
    }
}
