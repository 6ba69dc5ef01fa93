using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>Serves a class. It builds the parts for that, and routes to them.</summary>
/// <remarks>
/// A command takes the way of every write, once <see cref="ClassLeader"/> admits it. <see cref="ClassQueries"/> runs
/// queries on a worker thread, and <see cref="ClassWaiters"/> repeats those that wait for a change. The leader learns
/// the members' versions and clocks from <see cref="ClassMembers"/>, and <see cref="ClassHealth"/> reports what is
/// wrong. <see cref="ClassRefusals"/> keeps a server that differs from answering, and <see cref="ClassTrust"/> is the
/// operator's way out.
/// </remarks>
internal sealed class ClassServer : IDisposable
{
    private readonly Replica<KvResult> _replica;
    private readonly KvStateMachine _machine;
    private readonly TimeProvider _time;
    private readonly IHostedClass _class;
    private readonly ClassMemory? _room;
    private readonly ClassAgreement _agreement;
    private readonly ClassRefusals _refusals;
    private readonly ClassTrust _trust;
    private readonly ClassQueries _queries;
    private readonly ObsoleteEntries _obsolete;
    private readonly SkippedVersionGuard _skipped;

    public ClassServer(
        KvOptions options, Replica<KvResult> replica, KvStateMachine machine, NodePlatform platform, ReadGate reads,
        Referral referral, LiveSettings settings, MemberChannels channels, KvProposer proposer,
        LeaderMaintenance maintenance, ClassMemory room)
    {
        // A class without a version has no limit of memory.
        _room = options.Class!.Newest.Number > 0 ? room : null;
        _replica = replica;
        _machine = machine;
        _time = platform.Time;
        _class = options.Class;
        var serving = options.ClassServing;
        var log = platform.Logging.CreateLogger("RaftKv.Class");
        var members = new ClassMembers(replica.Raft, replica.Members, channels, replica.Background, _time, Report);
        var surveys = new SurveyPlan(machine, room, _time, serving.CompareEvery);
        _queries = new ClassQueries(replica, machine, reads, referral, settings, _time, serving.Pause);
        _obsolete = new ObsoleteEntries(replica, serving.AcceptsReplay);
        _skipped = new SkippedVersionGuard(replica, machine, channels, _time);
        Clocks = new ClockMonitor(members, _time, replica.Raft.Options.ElectionTimeout, log);
        Health = new ClassHealth(options, replica, machine, room, _time, log);
        Difference = new OwnDifference(replica, machine, log);
        _agreement = new ClassAgreement(replica, machine, members, Difference, Health, log);
        _refusals = new ClassRefusals(replica, _agreement, Health, referral);
        _trust = new ClassTrust(replica, machine, proposer, members, channels, referral, _time, log);
        Pauses = new PauseLog(machine, serving.KeepsShadow, _time, log);
        Leader = new ClassLeader(
            options, replica, machine, proposer, maintenance, members, Health, _agreement, _trust, Clocks, surveys,
            Pauses, platform, log);
        State.ReplayEnd = replica.Raft.LastIndex;
        State.Comparison.LastLoggedSurvey = FindLastHashedSurvey(replica.Raft);
        if (_class.Newest.Number > State.Version.Number)
            State.Logged = ReadResults(replica.Raft);
        ForgetReplayedResults();
        var worker = State.Object.Worker;
        worker.UseThreads();
        worker.Failed += replica.Fail;
        worker.Pausing += Pauses.OnPausing;
        worker.Idle += Pauses.EndIfOver;
        worker.Idle += OnIdle;
        worker.Changed += OnChanged;
        machine.Applied += OnApplied;
        replica.SnapshotInstalled += OnChanged;
        Difference.Began += Leader.CheckNow;
        Difference.Began += () => Waiters.ReferAll();
    }

    public ClassLeader Leader { get; }

    public ClassHealth Health { get; }

    public OwnDifference Difference { get; }

    /// <summary>Why this server gives no backup. If no server is sound, the leader's is better than none.</summary>
    public string? WhyNoBackup => (_agreement.NoneIsSound ? null : Health.OwnDifference) ?? Health.SnapshotFault;

    public ClockMonitor Clocks { get; }

    public PauseLog Pauses { get; }

    public ClassWaiters Waiters => _queries.Waiters;

    public int OpenQueries => _queries.OpenCount;

    /// <inheritdoc cref="IReplicaOwner.IsWorkerBusy"/>
    public bool IsWorkerBusy => State.Object.Worker.IsBusy;

    /// <summary>Whether a snapshot is due. One that has failed is due again only after a survey.</summary>
    public bool WantsSnapshot => State.Object.WantsSnapshot
        || (_obsolete.CanBeDropped && State.Object.SnapshotProblem is null);

    /// <inheritdoc cref="IReplicaOwner.LastObsolete"/>
    public LogIndex LastObsolete => _obsolete.Last;

    /// <summary>
    /// Whether snapshots should wait. If the state may differ from a leader's, the right code can still repair it with
    /// the log. A snapshot without a version must not have fields that other members do not know. And a server that
    /// stops because its code is too new must be able to go back.
    /// </summary>
    public bool KeepsLog => State.Comparison is { Difference: not null } or { HasSkipped: true }
        || _replica.Applied < State.Comparison.LastLoggedSurvey
        || State.AwaitsPieces || IsAheadOfUnversionedState || _skipped.MayStop;

    /// <summary>
    /// Whether this code may have more fields than a state without a version. Version 1 adds none. A member with later
    /// code gets such a state when it replays an old log.
    /// </summary>
    private bool IsAheadOfUnversionedState =>
        State is { HasVersion: false, Commands: > 0, Object.Class.Newest.Number: > 1 };

    private ClassState State => _machine.State.Class;

    /// <summary>Begins the leader's checks, and adds the class to the node's health check.</summary>
    public void Start(NodeHealth nodeHealth)
    {
        Leader.CheckNow();
        State.Object.ResumeShadow();
        Health.WarnIfNoWayBack();
        Health.WarnOfVersion();
        _skipped.Check();
        if (Difference.Exists)
            OnChanged();
        nodeHealth.Add(ClassHealth.Check, () => Health.Fault ?? _skipped.Undecided);
        nodeHealth.AddShared("memory", () => _room?.Fault);
        nodeHealth.AddVoterRule(() => _refusals.WhyUnready ?? _skipped.Undecided);
    }

    /// <summary>Answers a query of a client, the leader's request for a report, or the operator's choice.</summary>
    public async Task<KvReply> QueryAsync(KvCommand command, RpcReply? client)
    {
        if (command.Key == ClassReport.Question.Key)
        {
            _refusals.Hear(command.Value.Span);
            return new KvReply(new KvResult(KvStatus.Ok, SpanWriter.Encode(Report().Write)));
        }

        if (TrustRequest.Is(command.Request))
            return _trust.Answer(command);
        if (command.Key == HostedVersion.Question.Key)
            return await _queries.AnswerAsync(command, client);
        if (Refusal() is { } refusal)
            return refusal;
        var reply = await _queries.AnswerAsync(command, client);
        // The entries before the query's barrier may have shown a difference.
        return Refusal() ?? reply;
    }

    /// <summary>Keeps a result back if a difference has shown meanwhile. A retry asks another server.</summary>
    public async ValueTask<KvReply> CheckAsync(ValueTask<KvReply> call)
    {
        var reply = await call;
        return reply.Status == KvStatus.Ok && Health.OwnDifference is { } difference
            ? new KvReply(KvStatus.Unknown, difference)
            : reply;
    }

    /// <summary>Decides whether a command of the class may take the way of every write now.</summary>
    public GateDecision Admit(KvCommand command)
    {
        var leads = _replica is { Raft.Role: Role.Leader, IsStopped: false };
        // Only the leader is sure of the version. A call without a client is the question of a MethodGate.
        if (!leads && command.ClientId != default)
            return GateDecision.Pass(command);
        if (leads && (_trust.Refusal ?? _refusals.Refusal()) is { } refusal)
            return GateDecision.Refuse(refusal);
        if (leads && !Leader.Admits())
            return GateDecision.Hold(WaitForLeaderAsync());
        return (State.WhyUnknown(command.Request) ?? Health.WhyLogIsFull(command.Request)) is { } problem
            ? GateDecision.Refuse(new KvReply(KvStatus.Rejected, problem))
            : GateDecision.Pass(command);
    }

    /// <summary>Adds the version and the warnings of the class to a status.</summary>
    public ServerStatus WithWarnings(ServerStatus status)
    {
        var waiting = _class.Newest.Number > State.Version.Number
            ? $"version {_class.Newest.Number} of {State.Name} begins when all members answer, have it, and agree"
            : null;
        string?[] warnings = [_room?.Warning, Health.ShadowWarning, Leader.Obstacle ?? waiting, Clocks.Warning];
        return status with
        {
            ClassName = State.Name,
            ClassVersion = State.Version.Number,
            Faults = _room?.FaultOfHeap is { } fault ? [.. status.Faults, fault] : status.Faults,
            Warnings = [.. status.Warnings, .. warnings.OfType<string>(), .. Health.Warnings],
        };
    }

    public void Dispose()
    {
        Leader.Dispose();
        _queries.Dispose();
        State.Object.Close();
    }

    private static LoggedResults ReadResults(Raft raft)
    {
        var results = new LoggedResults();
        for (var index = raft.Snapshot.Index.Next; index <= raft.LastIndex; index = index.Next)
            results.Add(raft.Log[index]);
        return results;
    }

    private static LogIndex FindLastHashedSurvey(Raft raft)
    {
        for (var index = raft.LastIndex; index > raft.Snapshot.Index; index = index.Previous)
        {
            if (LoggedResults.StampOf(raft.Log[index]) is { SurveyIndex: > 0, Fields.Count: > 0 } stamp)
                return new LogIndex(stamp.SurveyIndex);
        }

        return LogIndex.Zero;
    }

    private void ForgetReplayedResults()
    {
        if (State.Commands >= State.Logged?.LastConfirmed)
            State.Logged = null;
    }

    private ClassReport Report() => new(
        State.Version.Number, _class.Newest.Number > State.Version.Number ? _class.Newest : HostedVersion.None,
        Health.OwnDifference ?? "", Math.Max(0, _time.GetUtcNow().ToUnixTimeMilliseconds()))
    {
        Progress = Difference.Progress,
    };

    private KvReply? Refusal() => Difference.Exists ? _trust.Refusal ?? _refusals.Refusal() : null;

    private async Task<KvReply?> WaitForLeaderAsync() => await Leader.TryWaitAsync()
        ? null
        : new KvReply(KvStatus.Busy, "the leader waits for the version, the size or the members' clocks of the class");

    private void OnApplied(LogIndex index, KvCommand command, KvResult result)
    {
        ForgetReplayedResults();
        _obsolete.OnApplied(index, command.Request, State.Comparison);
        _skipped.Check();
        Leader.OnApplied(command);
        Health.OnApplied(index);
        Difference.Notice(index);
        if (LeaderCalls.MayChangeState(command.Request) || State.Comparison.SettledAt == index)
            Waiters.OnChange();
    }

    private void OnChanged()
    {
        if (_replica.IsStopped)
            return;
        _machine.State.Memory.Measure();
        Health.LogChanges();
        Difference.Notice(_replica.Applied);
    }

    private void OnIdle()
    {
        if (_replica.IsStopped)
            return;
        _machine.State.Memory.Measure();
        Health.WarnIfNoWayBack();
        Health.WarnOfVersion();
        _skipped.Check();
        State.Object.ResumeShadow();
        ((IReplicaLoop)_replica).ScheduleTurn();
    }
}
