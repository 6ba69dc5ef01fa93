using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// The condition of one replica, for its clients, its leader and its operator. The replica is current unless a
/// linearizable read has failed to pass for three election timeouts, or since the start. That judges an effect, so a
/// new kind of fault needs no new rule. All times are in ticks.
/// </summary>
/// <remarks>
/// A test costs a round of heartbeats. So there is one per election timeout at most, and only while the replica has
/// clients, lags, or has lost its leader. A client's own read serves as the test, if there is one.
/// </remarks>
internal sealed class ReplicaCondition
{
    private readonly IReplica _replica;
    private readonly Raft _raft;
    private readonly LeaderComparison _leader;
    private readonly LeaderlessVoters _leaderless;
    private readonly Func<long> _now;
    private readonly long _startedAt;

    private Task<ReadOutcome>? _test;
    private Task<ReadOutcome>? _offeredRead;
    private long _testedAt;
    private bool _wantsRead;
    private bool _hasClient;

    /// <summary>Since when the replica has to show that it keeps up; <see langword="null"/>: it need not.</summary>
    private long? _doubtSince;
    private bool _isBehind = true;
    private bool _isOutage;
    private bool _hasAnnouncedServing;
    private LogIndex _leadersCommit;

    /// <summary>An entry that was known to be committed at a time, until the replica has applied it.</summary>
    private (LogIndex Index, long At) _awaited;

    public ReplicaCondition(
        IReplica replica, Raft raft, LeaderComparison leader, LeaderlessVoters leaderless, Func<long> now)
    {
        _replica = replica;
        _raft = raft;
        _leader = leader;
        _leaderless = leaderless;
        _isOutage = raft.IsOnlyVoter;
        _now = now;
        _startedAt = now();
        _testedAt = _startedAt - Timeout;
        Doubt(_startedAt);
        Report = new(MemberCondition.Behind, raft.IsBlank ? ConditionCause.NoMember : ConditionCause.NoLeader);
    }

    /// <summary>Raised at the end of a turn in which <see cref="Serves"/> has changed.</summary>
    public event Action? ServingChanged;

    /// <summary>Raised once, when <see cref="HasServed"/> becomes true.</summary>
    public event Action? CaughtUp;

    /// <summary>The condition after the last turn. A leader is current by definition. Any thread may read it.</summary>
    public ConditionReport Report { get; private set; }

    public bool IsCurrent => Report.Condition == MemberCondition.Current;

    /// <summary>Whether clients should stay. While no member can have a leader, none does better.</summary>
    public bool Serves => IsCurrent || _isOutage;

    /// <summary>Whether the replica has passed a test since its start. Until then, its state has any age.</summary>
    public bool HasServed { get; private set; }

    /// <summary>Whether a write that a replica which is behind forwards can be expected to reach a leader.</summary>
    public bool ReachesLeader => _raft.ExpectsLeader && !IsCutOff(_raft.Now);

    /// <summary>Whether the replica has only just started, and the first election may still be running.</summary>
    public bool AwaitsFirstElection =>
        !Serves && !HasServed && Report.Cause == ConditionCause.NoLeader && _now() - _startedAt < 2 * Timeout;

    /// <summary>When the condition needs a turn, even if nothing else happens.</summary>
    public long Deadline { get; private set; } = long.MaxValue;

    private long Timeout => _raft.Options.ElectionTimeout.Ticks;

    private long Patience => Raft.TimeoutsOfCondition * Timeout;

    private long NextTestAt => _test is not null
        ? long.MaxValue
        : _testedAt + (_doubtSince is null ? Timeout : _raft.Options.HeartbeatInterval.Ticks);

    /// <summary>A leader's clients stay whatever a test shows.</summary>
    private bool HasClients => _raft.Role != Role.Leader && (_hasClient || _replica.Owner.HasWaitingClients);

    /// <summary>Notes a client whose call makes no read, so that the replica tests itself soon.</summary>
    public void NoteClient() => _hasClient = true;

    /// <summary>Offers a read that has just begun as the next test.</summary>
    public void NoteRead(Task<ReadOutcome> read)
    {
        if (_wantsRead)
            _offeredRead ??= read;
    }

    /// <summary>Notes a message from a peer, even one that the replica has to drop.</summary>
    public void Note(in Message message)
    {
        if (message.Kind == MessageKind.AppendEntries && message.Term >= _raft.Term)
            _leadersCommit = message.AppendEntries.Commit;
        else if (message.Kind is MessageKind.PreVote or MessageKind.RequestVote)
            _leaderless.Note(message, _now());
    }

    public void TurnEnded(long now)
    {
        if (_offeredRead is { } read)
            BeginTest(read, now);
        JudgeTest(now);
        _isOutage = _leaderless.RuleOutLeader(now);
        if (!_raft.ExpectsChanges)
            Doubt(now);
        if (_doubtSince is not null)
            JudgeDoubt(now);
        TestIfWanted(now);
        Deadline = NextDeadline(now);
        Publish(now);
    }

    private void Doubt(long now)
    {
        if (_doubtSince is not null)
            return;
        _doubtSince = now;
        _leader.Restart(now);
    }

    private void BeginTest(Task<ReadOutcome> read, long now)
    {
        _test = read;
        _testedAt = now;
        _offeredRead = null;
        _hasClient = false;
        Doubt(now);
    }

    private void JudgeTest(long now)
    {
        if (_test is not { IsCompleted: true } ended)
            return;
        _test = null;
        // A read that passes late says nothing about the present.
        if (ended.Result.Status != ReadStatus.Ready || now - _testedAt >= Patience)
            return;
        _doubtSince = null;
        _isBehind = false;
    }

    private void JudgeDoubt(long now)
    {
        if (_leader.TakeSuccess(now))
        {
            _doubtSince = now;
            _isBehind = false;
        }

        // An outage of all members does not count against this one.
        if (_isOutage && !_isBehind)
            _doubtSince = now;
        // A withdrawn replica gets no further turns by a timer.
        _isBehind |= now - _doubtSince >= Patience || _raft.IsWithdrawn;
        _leader.AskIfDue(now);
    }

    private void TestIfWanted(long now)
    {
        if (_replica.Applied >= _awaited.Index)
            _awaited = (LogIndex.Max(_leadersCommit, _raft.CommitIndex), now);
        var isDue = now >= NextTestAt && _raft.ExpectsChanges;
        if (isDue && (_doubtSince is not null || HasClients || now - _awaited.At >= Timeout))
            BeginTest(_replica.ReadAsync(), now);
        _wantsRead = isDue && _test is null && _raft.Role != Role.Leader;
    }

    private long NextDeadline(long now)
    {
        if (_doubtSince is not { } since)
            return HasClients ? NextTestAt : long.MaxValue;
        var verdict = Math.Min(IfAhead(since + Patience), IfAhead(_leader.ContactAt + Patience));
        return Math.Min(verdict, Math.Min(IfAhead(NextTestAt), _leader.NextQuestionAt));

        long IfAhead(long time) => time > now ? time : long.MaxValue;
    }

    private bool IsCutOff(long now) => now - _leader.ContactAt >= Patience || _raft.IsWithdrawn;

    private void Publish(long now)
    {
        var report = _isBehind && _raft.Role != Role.Leader ? Diagnose(now) : ConditionReport.Current;
        if (report != Report)
            _replica.Notices.ConditionChanged(Report, report);
        Report = report;
        if (!HasServed && !_isBehind)
        {
            HasServed = true;
            CaughtUp?.Invoke();
        }

        if (Serves == _hasAnnouncedServing)
            return;
        _hasAnnouncedServing = Serves;
        ServingChanged?.Invoke();
    }

    private ConditionReport Diagnose(long now)
    {
        var cause = FindCause(now);
        var storesNothing = _leader.IsGivenUp || _replica.Disk.IsLogFull || _raft.DiskDelay(now) >= Patience;
        var isStuck = cause != ConditionCause.NoMember && (IsCutOff(now) || storesNothing);
        return new ConditionReport(isStuck ? MemberCondition.Stuck : MemberCondition.Behind, cause);
    }

    private ConditionCause FindCause(long now)
    {
        var lackedEntries = Math.Max(0, _leadersCommit - _raft.CommitIndex);
        return _raft.IsWithdrawn ? ConditionCause.LostFiles
            : _raft.IsRemoved || (_raft.IsBlank && _raft.Leader == NodeId.None) ? ConditionCause.NoMember
            : _replica.Disk.Wait is not null || _replica.Disk.IsLogFull ? ConditionCause.DiskFull
            : _replica.Owner.LackOfSpace is not null ? ConditionCause.DiskFull
            : _raft.DiskDelay(now) >= Timeout ? ConditionCause.DiskHangs
            : _raft.Leader == NodeId.None ? ConditionCause.NoLeader
            : IsCutOff(now) ? ConditionCause.LeaderUnreachable
            : _raft.AwaitsSnapshot || _replica.State.IsRestoring ? ConditionCause.Snapshot
            : _raft.CommitIndex - _replica.Applied > lackedEntries ? ConditionCause.Applying
            : ConditionCause.Receiving;
    }
}
