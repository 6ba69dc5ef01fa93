namespace RaftKv.Consensus;

// Leadership transfer: dissertation §3.10.
public sealed partial class Raft
{
    /// <summary>The number of a transfer without a caller.</summary>
    private const long NoCaller = -1;

    private long _transferNumber;
    private Term _transferTerm;
    private long _transferDeadline;
    private LogIndex _commitBeforeTransfer;
    private bool _isSuccessorTold;
    private bool _hadFullLinks;

    /// <summary>The next leader during a leadership transfer.</summary>
    public NodeId Successor { get; private set; }

    /// <summary>Whether entries queue on this leader's links to a majority. The driver measures that.</summary>
    internal bool HasFullLinks { get; set; }

    /// <summary>Whether a follower has answered the last round that a majority has.</summary>
    internal bool AnswersInTime(Progress follower) => follower.Round >= _rounds.Confirmed;

    private void OnTransfer(long number, NodeId target)
    {
        if (target == NodeId.None)
            target = BestSuccessor();
        var status = Role != Role.Leader ? TransferStatus.NotLeader
            : target == Id ? TransferStatus.Done
            : Successor != NodeId.None ? TransferStatus.Busy
            : !Configuration.IsVoter(target) ? TransferStatus.NoVoter
            : TransferStatus.Begun;
        if (status != TransferStatus.Begun)
        {
            _effects.Transfers.Add(new(number, status));
            return;
        }

        BeginTransfer(target, number);
    }

    private void BeginTransfer(NodeId successor, long number)
    {
        (Successor, _transferNumber, _transferTerm, _isSuccessorTold) = (successor, number, Term, false);
        _commitBeforeTransfer = CommitIndex;
        _hadFullLinks = HasFullLinks;
        RestartTransferTimer();
        // The successor will be elected although the others hear this leader.
        _lease.GiveUp();
    }

    private void RestartTransferTimer() => _transferDeadline = _now + (_options.ElectionTimeout.Ticks * DiskStretch);

    /// <summary>
    /// Gives a successor more time while it receives the backlog, for which new writes would wait anyway. One that is
    /// further behind gets none, because this leader accepts no commands meanwhile. But followers share a full link
    /// unevenly, and a transfer is the remedy. Then it is enough that the missing entries are on their way.
    /// </summary>
    private void ExtendTransfer(Progress advancing)
    {
        var reached = _hadFullLinks ? advancing.Next.Previous : advancing.Match;
        if (advancing.Id == Successor && advancing.State == ReplicationState.Replicate
            && reached >= _commitBeforeTransfer)
            RestartTransferTimer();
    }

    /// <summary>
    /// Transfers leadership after this leader has removed its own vote. It completed the change without counting itself
    /// (dissertation §4.2.2). The transfer saves the others an election timeout.
    /// </summary>
    private void Leave()
    {
        if (Successor == NodeId.None && BestSuccessor() is var successor && successor != NodeId.None)
            BeginTransfer(successor, NoCaller);
        if (Successor == NodeId.None)
            StepDown(NoticeKind.NoVoter);
    }

    /// <summary>The best successor: a voter that responds, then one that is current, then the longest log.</summary>
    /// <remarks>A voter that is behind wins at once, but answers nobody until it has applied its log.</remarks>
    private NodeId BestSuccessor()
    {
        Progress? best = null;
        foreach (var follower in _followers)
        {
            if (Configuration.IsVoter(follower.Id) && !follower.IsBlank && (best is null || IsBetter(follower, best)))
                best = follower;
        }

        return best?.Id ?? NodeId.None;

        bool IsBetter(Progress one, Progress other)
        {
            if (AnswersInTime(one) != AnswersInTime(other))
                return AnswersInTime(one);
            return IsReady(one) == IsReady(other) ? one.Match > other.Match : IsReady(one);
        }

        // A leader whose disk hangs leaves only for a longer log, so the condition must not hide one.
        bool IsReady(Progress follower) =>
            ConditionOf(follower) == MemberCondition.Current && (!DiskHangs || follower.Match > DurableIndex);
    }

    /// <summary>
    /// Tells the successor to start an election when it has the whole log. Meanwhile, this leader accepts no commands.
    /// </summary>
    private void TellSuccessor()
    {
        if (Successor == NodeId.None || _isSuccessorTold || Follower(Successor) is not { IsBlank: false } follower
            || follower.Match < Log.LastIndex)
        {
            return;
        }

        _isSuccessorTold = true;
        Send(new Message(Id, Successor, Term, ++_lastNumber, default(TimeoutNow)));
    }

    /// <summary>Tells the successor again in each round, until the transfer times out.</summary>
    private void CheckTransfer()
    {
        _isSuccessorTold = false;
        var isTimedOut = Successor != NodeId.None && _now >= _transferDeadline;
        if (isTimedOut)
            EndTransfer(TransferStatus.TimedOut);
        if (isTimedOut && HasLostVote)
            StepDown(NoticeKind.NoVoter);
        else
            LeaveHangingDisk(isTimedOut);
    }

    private void EndTransferOfAnotherTerm()
    {
        if (Successor != NodeId.None && (Role != Role.Leader || Term != _transferTerm))
            EndTransfer(TransferStatus.Done);
    }

    private void EndTransfer(TransferStatus status)
    {
        Successor = NodeId.None;
        if (_transferNumber != NoCaller)
            _effects.Transfers.Add(new(_transferNumber, status));
    }

    private void OnTimeoutNow()
    {
        if (Role == Role.Follower && CanCampaign)
            StartElection(isTransfer: true);
    }
}
