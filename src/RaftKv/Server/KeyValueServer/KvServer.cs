using System.Diagnostics.Metrics;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// A key-value store on a node: a group that replicates <see cref="KvStateMachine"/>, and the service for its clients.
/// </summary>
public sealed class KvServer : IDisposable
{
    private static readonly KvReply _noHistory = new(KvResult.Refused(KvStatus.Busy, KvReason.NoHistory));

    private readonly GroupId _group;
    private KvOptions _options;
    private readonly TimeSpan _electionTimeout;
    private readonly ClusterClock _clock;
    private readonly RequestsInProgress _requests;
    private readonly Referral _referral;
    private readonly LeaderChores _chores;
    private readonly SpaceGuard _space;
    private readonly MethodGate _methods;
    private bool _isAlone;

    private KvServer(
        RaftNode node, GroupId group, KvOptions options, TimeSpan electionTimeout, Replica<KvResult> replica,
        KvStateMachine machine)
    {
        (_group, _options, _electionTimeout) = (group, options, electionTimeout);
        (Node, Replica, StateMachine) = (node, replica, machine);
        _clock = new ClusterClock(node.Time);
        _requests = new RequestsInProgress(ProposeAsync);
        _referral = new Referral(node, replica);
        Watches = new WaitingWatches(node.Loop, node.Time, machine);
        Turns = new TurnBudget(node.Loop);
        Memory = new MemoryGuard(this, options);
        _space = new SpaceGuard(this, Memory, HistoryCounts);
        replica.LogMemory = new MemoryHold(node.Memory, MemoryUse.Log);
        _chores = new LeaderChores(this, options, electionTimeout / 3);
        _methods = new MethodGate(this);
        if (options.Class is not null)
            machine.Applied += (_, command, _) => _methods.Applied(command.Request);
        HistoryCleaner.Start(this);
        replica.CompleteStatus = Describe;
        if (group == GroupId.First)
            node.Health.Alarms = () => machine.Alarms.Raised;
    }

    /// <summary>The replica, for status and checks.</summary>
    public Replica<KvResult> Replica { get; }

    /// <summary>The store with its sessions, for status and checks.</summary>
    public KvStateMachine StateMachine { get; }

    /// <summary>The node that runs the store.</summary>
    public RaftNode Node { get; }

    /// <summary>The group of the store.</summary>
    public GroupId Group => _group;

    /// <summary>The limits that apply while this server leads.</summary>
    internal KvLimits Limits
    {
        get => _options.Limits;
        set => _options = _options with { Limits = value };
    }

    /// <summary>Says why the leader must not propose a request, for a store with a special content.</summary>
    internal Func<KvRequest, string?>? WhyForbidden { get; set; }

    /// <summary>Requests that wait for changes.</summary>
    internal WaitingWatches Watches { get; }

    /// <summary>Limits the work of callers inside the node.</summary>
    internal TurnBudget Turns { get; }

    /// <summary>Whether the node serves the etcd API from this store.</summary>
    internal bool HasEtcdApi { get; set; }

    /// <summary>Says which formats the members can apply.</summary>
    internal MemberVersions Versions => new(Node, Replica.Raft);

    /// <summary>Says how much memory the members have left for the store.</summary>
    internal MemoryGuard Memory { get; }

    /// <summary>Returns the id under which an alarm names a member.</summary>
    internal Func<NodeId, ulong> AlarmIdOf { get; set; } = static member => (ulong)member.Value;

    /// <summary>The bytes that count towards the quota. Any thread may read them.</summary>
    internal long UsedBytes => StateMachine.MemoryBytes + (HistoryCounts ? StateMachine.CompactableBytes : 0);

    /// <summary>The meter of the <see cref="KvServerMeter"/>, to which the etcd API adds.</summary>
    internal Meter? Meter { get; set; }

    private bool HistoryCounts => _options.MaxHistoryBytes == 0;

    /// <summary>The time that a command gets now, if this server leads.</summary>
    internal long TimeMs => _clock.Now(Replica.Raft.Term, StateMachine.TimeMs);

    /// <summary>Counts commands of clients by operation and result.</summary>
    internal OperationCounts Operations { get; } = new();

    /// <summary>How many requests were repeated while the first attempt was in progress.</summary>
    internal long RepeatedRequests => _requests.Repeated;

    /// <summary>The number of open connections of clients and other servers.</summary>
    internal int ConnectionCount => Node.Rpc.Accepted.Count;

    /// <summary>Starts a node that has only this store. It is disposed with the store.</summary>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    /// <exception cref="IOException">
    /// The disk cannot be read, is damaged or belongs to another node, or the address cannot be bound.
    /// </exception>
    public static async Task<KvServer> StartAsync(
        KvServerOptions options, NodePlatform platform, Func<KvStateMachine, ReplicaObserver>? observer = null)
    {
        options.Validate();
        var node = new RaftNode(options.Node, platform);
        try
        {
            var server = await StartAsync(node, GroupId.First, options.Replica, options.KeyValue, observer);
            server._isAlone = true;
            return server;
        }
        catch
        {
            node.Dispose();
            throw;
        }
    }

    /// <summary>Starts a store as a group of a node.</summary>
    /// <param name="node">The node.</param>
    /// <param name="group">The number of the group. A Clerk must have the same.</param>
    /// <param name="replica">Settings of the replica.</param>
    /// <param name="options">Settings of the store, and limits for clients.</param>
    /// <param name="observer">Creates an observer of the replica; may be <see langword="null"/>.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    /// <exception cref="IOException">See <see cref="RaftNode.StartGroupAsync"/>.</exception>
    public static async Task<KvServer> StartAsync(
        RaftNode node, GroupId group, ReplicaOptions replica, KvOptions options,
        Func<KvStateMachine, ReplicaObserver>? observer = null)
    {
        options.Validate();
        var machine = new KvStateMachine(options with { Memory = node.Memory, IsServed = true });
        Replica<KvResult> started;
        try
        {
            started = await node.StartGroupAsync(group, replica, machine, observer?.Invoke(machine));
        }
        catch
        {
            // A repair starts the store again, with the same account of memory.
            machine.Close();
            throw;
        }

        var server = new KvServer(node, group, options, replica.Raft.ElectionTimeout, started, machine);
        server.ServeAs(group);
        return server;
    }

    /// <summary>Lets clients reach this store under the number of another group, too.</summary>
    internal void ServeAs(GroupId group) =>
        Node.Rpc.Register(new Route(ServiceId.KeyValue, group), new KvService(this));

    /// <summary>Executes a command like one from a Clerk, for a caller on the server's own loop.</summary>
    public async ValueTask<KvReply> ExecuteAsync(KvCommand command)
    {
        try
        {
            var answer = await ExecuteAsync(command, null);
            Operations.Add(command.Operation, answer.Status);
            return answer;
        }
        catch (IOException fault)
        {
            // A value could not be read from the disk. The caller cannot stop the node.
            Replica.Fail(fault);
            throw;
        }
    }

    /// <summary>
    /// Answers a read from the present state, for a caller on the server's own loop. The answer is linearizable if
    /// <see cref="Replica{TResult}.ReadAsync"/> has just completed.
    /// </summary>
    public KvResult Read(KvRequest request)
    {
        try
        {
            var result = StateMachine.Query(request);
            Operations.Add(request.Operation, result.Status);
            return result;
        }
        catch (IOException fault)
        {
            Replica.Fail(fault);
            throw;
        }
    }

    /// <summary>
    /// Stops in order. A leader transfers leadership first, so that clients need not wait for an election time-out.
    /// Callers that wait still get their responses. This takes at most one or two election time-outs;
    /// <see cref="Dispose"/> ends it early.
    /// </summary>
    public async Task StopAsync()
    {
        if (Replica.Raft.Role == Role.Leader)
            await Replica.TransferAsync();
        var since = Node.Time.GetTimestamp();
        while (Replica.HasWaiting && Node.Time.GetElapsedTime(since) < _electionTimeout)
            await Task.Delay(_electionTimeout / 20, Node.Time);
        if (!_isAlone)
            await Node.StopGroupAsync(_group);
        Dispose();
    }

    /// <summary>Stops at once. Requests in progress get the status "unknown".</summary>
    public void Dispose()
    {
        _chores.Dispose();
        Replica.Dispose();
        Watches.WakeAll();
        StateMachine.Close();
        if (_isAlone)
            Node.Dispose();
    }

    /// <summary>Executes a command whose permissions are checked.</summary>
    internal ValueTask<KvReply> ExecuteAsync(KvCommand command, RpcReply? client)
    {
        if (StateMachine.State.Class.WhyUnknown(command.Request) is { } unknown)
            return new(new KvReply(KvStatus.Rejected, unknown));
        if (command.Operation == KvOperation.Watch)
            return WatchAsync(command.Request, client);
        if (Replica is { Raft.IsReplacingLeader: true, IsStopped: false }
            && command.Consistency != ReadConsistency.Stale)
            return ExecuteLaterAsync(command, client);
        if (command.Consistency != ReadConsistency.Log && command.Request.IsReadOnly)
            return ReadAsync(command, client);
        if (Replica.Raft.Role != Role.Leader)
            return new(_referral.To(Replica.Raft.Leader));
        if ((command.Request.IsOfEtcd ? AllKeysGate.Pass(command.Request, this) : command.Request) is not { } passed)
            return new(AllKeysGate.Closed);
        if (!ReferenceEquals(passed, command.Request))
            command = command with { Request = passed };
        if (command.Request.Forbidden is not null && !AllHaveEtcdRules())
            command = command with { Request = command.Request with { Forbidden = null } };
        var limits = LimitsOf(command.Request);
        if ((limits.Check.Of(command) ?? WhyForbidden?.Invoke(command.Request)
            ?? InternalKeys.Problem(command.Request, StateMachine, Node.Access)) is { } problem)
            return new(new KvReply(problem.ToResult()));
        // History begins before the first write, if possible, so that the revisions of a new cluster are predictable.
        _chores.BeginHistory();
        if (command.Request is { IsOfEtcd: true, Transaction: { } transaction } && !limits.HasEtcdRules
            && (transaction.MayCompareOwnWrites([]) || transaction.ReadsPast))
            return new(new KvReply(KvStatus.Busy, "not every member is known to have etcd's rules; upgrade all nodes"));
        // While an alarm is raised, all members have applied one before.
        if (command.Operation == KvOperation.Alarm && StateMachine.Alarms.Raised.Count == 0 && !AllHaveEtcdRules())
            return new(new KvReply(KvStatus.Busy, "not every member is known to have alarms; upgrade all nodes"));
        if (!_methods.Admits(command.Request))
            return AskMembersFirstAsync(command, client);
        return LacksHistory(command.Request) ? new(_noHistory) : _requests.RunAsync(command);
    }

    private async ValueTask<KvReply> AskMembersFirstAsync(KvCommand command, RpcReply? client) =>
        await _methods.AskAsync(command.Request) is { } problem
            ? new KvReply(KvStatus.Rejected, problem)
            : await ExecuteAsync(command, client);

    private async ValueTask<KvReply> ExecuteLaterAsync(KvCommand command, RpcReply? client)
    {
        await Replica.NextLeader.WaitAsync();
        return await ExecuteAsync(command, client);
    }

    private KvLimits LimitsOf(KvRequest request) => request.IsOfEtcd
        ? _options.Limits.ForEtcd(
            request.Operation is KvOperation.Transaction or KvOperation.DeleteRange && AllHaveEtcdRules())
        : _options.Limits;

    /// <summary>Whether this server has met every member, and all can apply commands with etcd's rules.</summary>
    internal bool AllHaveEtcdRules() => StateMachine.HasHistory && Versions.AllowEtcdRules;

    /// <summary>Proposes an alarm as the leader, unless it is raised. All members must know alarms.</summary>
    internal async Task RaiseAsync(KvAlarmKind kind, NodeId member)
    {
        var alarm = new KvAlarm(kind, AlarmIdOf(member));
        if (!StateMachine.Alarms.Raised.Contains(alarm))
            await ProposeAsync(new KvCommand(alarm.ToRequest(isRaised: true), default, new(1), new(1)));
    }

    /// <summary>Proposes a command as the leader.</summary>
    internal async ValueTask<KvReply> ProposeAsync(KvCommand command)
    {
        command = LeaseIds.Assign(command);
        command = command with { TimeMs = TimeMs, Limits = LimitsOf(command.Request) };
        var memoryCost = Memory.CostOf(command.Request);
        if (_space.Admit(command, memoryCost) is not { } admitted)
            return new KvReply(KvStatus.Busy, "the writes in progress may fill the memory");
        var bytes = KvCommandCodec.Encode(admitted);
        // The options are checked against the size of a message, but etcd's requests can be larger.
        if (KvProblem.IfAbove(Replica.MaxCommandBytes, bytes.Length, KvReason.CommandTooLarge) is { } tooLarge)
            return new KvReply(tooLarge.ToResult());
        Memory.PendingBytes += memoryCost;
        var outcome = await Replica.ProposeCheckedAsync(bytes, command.Trace);
        Memory.PendingBytes -= memoryCost;
        if (outcome.Status != ProposalStatus.Applied)
            return outcome.ToReply(_referral);
        if (outcome.Result.Status == default)
            throw new InvariantViolationException(
                "every command has a result", $"{command.Operation} was applied without one");
        Memory.WarnIfFull(outcome.Result);
        return new KvReply(outcome.Result);
    }

    private async ValueTask<KvReply> ReadAsync(KvCommand command, RpcReply? client)
    {
        var isStale = command.Consistency == ReadConsistency.Stale;
        // A cluster that began with a restore was never empty.
        if (isStale && Replica.Raft.IsBlank)
            return _referral.To(Replica.Raft.Leader);
        var outcome = isStale
            ? await Replica.ReadStaleAsync()
            : await Replica.ReadAsync(byLease: command.Consistency == ReadConsistency.Lease);
        // During the wait a snapshot may have begun to replace the state, so ask the replica again.
        while (outcome.Status == ReadStatus.Ready && (client is { } far ? far.WaitForTurn() : Turns.Wait()) is { } turn)
            outcome = await turn ? await Replica.ReadStaleAsync() : outcome with { Status = ReadStatus.Busy };
        if (client is { IsUnwanted: true })
            return new KvReply(KvStatus.Busy, "the client has disconnected");
        var reply = outcome.Status switch
        {
            ReadStatus.Ready when LacksHistory(command.Request) => _noHistory,
            ReadStatus.Ready => new KvReply(StateMachine.Query(command.Request) with { IsStale = isStale }),
            ReadStatus.Busy => new KvReply(KvStatus.Busy, "too many reads are waiting for this server"),
            _ => _referral.To(outcome.Leader),
        };
        if (client is null)
            Turns.Spend(reply.Result);
        return reply;
    }

    /// <summary>Answers when there are changes, or when the time is over.</summary>
    private async ValueTask<KvReply> WatchAsync(KvRequest request, RpcReply? client)
    {
        if (LimitsOf(request).Check.Of(request) is { } problem)
            return new KvReply(problem.ToResult());
        var deadline = Deadline.After(Node.Time, request.Time);
        var revision = request.Revision;
        var disconnected = client?.BeginLongPoll() ?? CancellationToken.None;
        while (true)
        {
            // A snapshot may be replacing the state.
            var ready = await Replica.ReadStaleAsync();
            if (disconnected.IsCancellationRequested)
                return new KvReply(KvStatus.Busy, "the client has disconnected");
            // Without a leader, another server may know more.
            if (ready.Status != ReadStatus.Ready || Replica.Raft.Leader == NodeId.None)
                return _referral.To(ready.Leader);
            var result = StateMachine.ReadEvents(request.Range!, revision);
            if (result.Events is not { Changes.Count: 0 } events)
                return new KvReply(result);
            if (events.Revision < StateMachine.Revision)
            {
                revision = events.Revision + 1;
                await Task.Yield();
            }
            else if (Node.Time.GetTimestamp() >= deadline)
            {
                return new KvReply(result);
            }
            else
            {
                _chores.LookSoon();
                revision = await Watches.WaitAsync(request.Range!, revision, deadline, disconnected);
            }
        }
    }

    /// <summary>Whether a request must wait until the store keeps history.</summary>
    private bool LacksHistory(KvRequest request) => !StateMachine.HasHistory && request.NeedsHistory;

    private ServerStatus Describe(ServerStatus status) => Memory.WithWarning(status) with
    {
        StoreBytes = UsedBytes,
        MaxStoreBytes = _options.Limits.MaxStoreBytes,
        Sessions = StateMachine.SessionCount,
        MaxSessions = _options.Limits.MaxSessions,
    };
}
