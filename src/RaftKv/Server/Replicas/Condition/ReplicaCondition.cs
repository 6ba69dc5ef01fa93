using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// The condition of one replica, for its clients, its leader and its operator. The replica is current unless a
/// linearizable read has failed to pass for three election timeouts, or since the start. That judges an effect, so a
/// new kind of fault needs no new rule. All times are in ticks.
/// </summary>
internal sealed class ReplicaCondition
{
    /// <summary>The election timeouts that a group needs to recover when its links work again.</summary>
    private const int TimeoutsOfElection = 2;

    /// <summary>A lag that still grows after so many election timeouts is no burst.</summary>
    private const int TimeoutsOfGrowingLag = 30;

    private readonly IReplica _replica;
    private readonly Raft _raft;
    private readonly ReadTest _test;
    private readonly LeaderComparison _leader;
    private readonly LeaderlessVoters _leaderless;
    private readonly Func<long> _now;

    /// <summary>Since when the replica has to show that it keeps up; <see langword="null"/>: it need not.</summary>
    private long? _doubtSince;

    /// <summary>Until when calls wait after an outage, however long the doubt has lasted.</summary>
    private long _waitsUntil;

    /// <summary>The applied index, and when the replica last applied an entry or received a part of one.</summary>
    private (LogIndex Applied, long At) _advance;
    private LogIndex _leadersCommit;

    /// <summary>The highest lag since the replica was current, and whether it has grown for too long.</summary>
    private (long Peak, bool IsHopeless) _lag;
    private bool _isOutage;

    public ReplicaCondition(
        IReplica replica, Raft raft, LeaderComparison leader, LeaderlessVoters leaderless, Func<long> now)
    {
        _replica = replica;
        _raft = raft;
        _leader = leader;
        _leaderless = leaderless;
        _now = now;
        var startedAt = now();
        _waitsUntil = startedAt;
        _advance = (raft.Snapshot.Index, startedAt);
        _test = new ReadTest(replica, raft, startedAt);
        Doubt(startedAt);
        Report = new(MemberCondition.Behind, raft.IsBlank ? ConditionCause.NoMember : ConditionCause.NoLeader);
        Level = raft.IsOnlyVoter ? ServiceLevel.Full : ServiceLevel.Waiting;
    }

    /// <summary>Raised at the end of a turn in which <see cref="Level"/> has changed.</summary>
    public event Action? ServingChanged;

    /// <summary>Raised once, when <see cref="HasServed"/> becomes true.</summary>
    public event Action? CaughtUp;

    /// <summary>The condition after the last turn. A leader is current by definition. Any thread may read it.</summary>
    public ConditionReport Report { get; private set; }

    /// <summary>What clients get. Moving can cost them something, so this follows the report with a delay.</summary>
    public ServiceLevel Level { get; private set; }

    public bool IsCurrent => Report.Condition == MemberCondition.Current;

    /// <summary>Whether the replica takes every call. While no member can have a leader, none does better.</summary>
    public bool Serves => Level == ServiceLevel.Full;

    /// <summary>Whether the replica keeps its watches, and takes new ones.</summary>
    public bool KeepsWatches => Serves || (HasServed && Level != ServiceLevel.None);

    /// <summary>Whether the replica has passed a test since its start. Until then, its state has any age.</summary>
    public bool HasServed { get; private set; }

    /// <summary>Whether a write that a replica which is behind forwards can be expected to reach a leader.</summary>
    public bool ReachesLeader => _raft.ExpectsLeader && !IsCutOff(_raft.Now);

    /// <summary>
    /// Whether another member may well do better, even if this may be a hiccup. It is for calls that cannot wait.
    /// </summary>
    public bool IsInTrouble => !Serves || !(_raft.ExpectsLeader || _isOutage);

    /// <summary>When the condition needs a turn, even if nothing else happens.</summary>
    public long Deadline { get; private set; } = long.MaxValue;

    /// <summary>For how long clients stay with a replica that fails: a hiccup, and the election after it.</summary>
    public long Grace => Math.Max(Patience, _raft.Options.Hiccup.Ticks + (TimeoutsOfElection * Timeout));

    private long Timeout => _raft.Options.ElectionTimeout.Ticks;

    private long Patience => Raft.TimeoutsOfCondition * Timeout;

    /// <summary>A lag that grows still falls a little with each batch.</summary>
    private bool LagShrinks => _leader.Lag < 0.9 * _lag.Peak;

    private bool RefusesCommands => _replica.Disk.IsLogFull || _replica.Owner.LackOfMemory is not null;

    /// <inheritdoc cref="ReadTest.NoteClient"/>
    public void NoteClient() => _test.NoteClient();

    /// <inheritdoc cref="ReadTest.Offer"/>
    public void NoteRead(Task<ReadOutcome> read) => _test.Offer(read);

    /// <summary>Notes a message from a peer, even one that the replica has to drop.</summary>
    public void Note(in Message message)
    {
        if (message.Kind == MessageKind.AppendEntries && message.Term >= _raft.Term)
            _leadersCommit = message.AppendEntries.Commit;
        else if (message.Kind is MessageKind.PreVote or MessageKind.RequestVote)
            _leaderless.Note(message, _now());
    }

    /// <summary>
    /// Notes that more of a long message has arrived from the leader of a term. On a narrow link, the next entries may
    /// take longer than any timeout. A snapshot is no advance, because it skips the changes that watches wait for.
    /// </summary>
    public void NoteArrival(Term term)
    {
        var takesEntries = !_raft.AwaitsSnapshot && !RefusesCommands && _replica.CommandFault is null;
        if (term == _raft.Term && takesEntries && _replica.Applied >= _raft.CommitIndex)
            _advance.At = _now();
    }

    public void TurnEnded(long now)
    {
        if (_replica.Applied != _advance.Applied)
            _advance = (_replica.Applied, now);
        var hasPassed = Judge(now);
        var isOutage = _isOutage = _leaderless.RuleOutLeader(now);
        if (isOutage)
            ExcuseOutage(now);
        if (_doubtSince is not null)
            _leader.AskIfDue(now);
        if (_test.TryBegin(now, _doubtSince is not null, LogIndex.Max(_leadersCommit, _raft.CommitIndex)))
            Doubt(now);
        Publish(now, hasPassed, isOutage);
        Deadline = NextDeadline(now);
    }

    private void Doubt(long now)
    {
        if (_doubtSince is not null)
            return;
        _doubtSince = now;
        _leader.Restart(now);
    }

    /// <returns>Whether the replica has just shown that it keeps up.</returns>
    private bool Judge(long now)
    {
        if (_test.TryBeginOffered(now))
            Doubt(now);
        var hasPassed = _test.TakeSuccess(now);
        if (hasPassed)
            _doubtSince = null;
        if (!_raft.ExpectsChanges)
            Doubt(now);
        if (_doubtSince is null || !_leader.TakeSuccess(now))
            return hasPassed;
        _doubtSince = now;
        return true;
    }

    /// <summary>Neither an outage of all members nor the election after it counts against this one.</summary>
    private void ExcuseOutage(long now)
    {
        _waitsUntil = now + (TimeoutsOfElection * Timeout);
        if (HasServed && IsCurrent)
            _doubtSince = now;
    }

    private long NextDeadline(long now)
    {
        if (_doubtSince is not { } since)
            return _test.HasClients ? _test.NextAt(isInDoubt: false) : long.MaxValue;
        var verdict = Math.Min(IfAhead(since + Patience), IfAhead(_leader.ContactAt + Patience));
        var nextLevel = Level switch
        {
            ServiceLevel.Waiting => Math.Max(since + Grace, _waitsUntil),
            ServiceLevel.WatchesOnly => _advance.At + Grace,
            _ => long.MaxValue,
        };
        var question = Math.Min(IfAhead(_test.NextAt(isInDoubt: true)), _leader.NextQuestionAt);
        return Math.Min(Math.Min(verdict, nextLevel), question);

        long IfAhead(long time) => time > now ? time : long.MaxValue;
    }

    private bool IsCutOff(long now) => now - _leader.ContactAt >= Patience || _raft.IsWithdrawn;

    private void Publish(long now, bool hasPassed, bool isOutage)
    {
        // A withdrawn replica gets no further turns by a timer.
        var isBehind = !(HasServed || hasPassed) || now - _doubtSince >= Patience || _raft.IsWithdrawn;
        var report = isBehind && _raft.Role != Role.Leader ? Diagnose(now) : ConditionReport.Current;
        if (report != Report)
            _replica.Notices.ConditionChanged(Report, report);
        Report = report;
        if (!HasServed && !isBehind)
        {
            HasServed = true;
            CaughtUp?.Invoke();
        }

        var isHopeless = (_lag.IsHopeless && !LagShrinks) || LagGrows(now);
        _lag = IsCurrent || isOutage ? default : (Math.Max(_lag.Peak, _leader.Lag), isHopeless);
        var level = IsCurrent || isOutage ? ServiceLevel.Full : LevelWhileBehind(now);
        if (level == Level)
            return;
        Level = level;
        ServingChanged?.Invoke();
    }

    private ServiceLevel LevelWhileBehind(long now) => _raft.IsWithdrawn ? ServiceLevel.None
        : now - _doubtSince < Grace || now < _waitsUntil ? ServiceLevel.Waiting
        : _lag.IsHopeless ? ServiceLevel.None
        : HasServed && now - _advance.At < Grace ? ServiceLevel.WatchesOnly
        : ServiceLevel.None;

    /// <summary>On a narrow link, even the leader's answers may not come through.</summary>
    private bool LagGrows(long now) =>
        now - _doubtSince >= TimeoutsOfGrowingLag * Timeout && (_leader.Lag > _lag.Peak || IsCutOff(now));

    private ConditionReport Diagnose(long now)
    {
        var cause = FindCause(now);
        var storesNothing = _leader.IsGivenUp || RefusesCommands || _raft.DiskDelay(now) >= Patience;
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
            : _replica.Owner.LackOfMemory is not null ? ConditionCause.HeapFull
            : _raft.DiskDelay(now) >= Timeout ? ConditionCause.DiskHangs
            : _raft.Leader == NodeId.None ? ConditionCause.NoLeader
            : IsCutOff(now) ? ConditionCause.LeaderUnreachable
            : _raft.AwaitsSnapshot || _replica.State.IsRestoring ? ConditionCause.Snapshot
            : _raft.CommitIndex - _replica.Applied > lackedEntries ? ConditionCause.Applying
            : ConditionCause.Receiving;
    }
}
