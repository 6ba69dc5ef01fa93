using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>The part of a server that serves a class whose code declares a version. It routes the requests.</summary>
internal sealed class ClassServer : IWorksAside, IDisposable
{
    private readonly KvServer _server;
    private readonly IHostedClass _class;
    private readonly ClassQueries _queries;
    private readonly ObsoleteEntries _obsolete;

    public ClassServer(KvServer server, KvOptions options, Referral referral)
    {
        _server = server;
        _class = options.Class!;
        _queries = new ClassQueries(server, referral, options.ClassServing.Pause);
        _obsolete = new ObsoleteEntries(server.Replica, options.ClassServing.AcceptsReplay);
        var members = new ClassMembers(server, Report);
        var log = server.Node.Platform.Logging.CreateLogger("RaftKv.Class");
        Clocks = new ClockWatch(members, server.Node.Time, server.Replica.Raft.Options.ElectionTimeout, log);
        Leader = new ClassLeader(server, options, members, Clocks, log);
        Health = new ClassHealth(server, options, members, log);
        State.ReplayEnd = server.Replica.Raft.LastIndex;
        var worker = State.Object.Worker;
        worker.RunAside = options.ClassServing.RunAside;
        worker.Failed += server.Replica.Fail;
        worker.Idle += OnIdle;
        server.StateMachine.Applied += OnApplied;
        server.Replica.Snapshots.Aside = this;
    }

    public ClassLeader Leader { get; }

    public ClassHealth Health { get; }

    public ClockWatch Clocks { get; }

    public ClassWaiters Waiters => _queries.Waiters;

    public bool IsBusy => State.Object.Worker.IsBusy;

    /// <summary>A snapshot that has failed is tried again after a survey, not after each entry.</summary>
    public bool WantsSnapshot => State.Object.WantsSnapshot
        || (_obsolete.CanBeDropped && State is { HasVersion: true, Object.SnapshotProblem: null });

    public LogIndex LastObsolete => _obsolete.Last;

    public string? Difference => Health.OwnDifference;

    /// <summary>With the log, a restart with the right code repairs a server that differs.</summary>
    public bool KeepsLog => State.Comparison.Difference is not null;

    private ClassState State => _server.StateMachine.State.Class;

    /// <summary>Answers a request of the class; <see langword="null"/> if it takes the way of all commands.</summary>
    public Task<KvReply>? Route(KvCommand command, RpcReply? client)
    {
        if (command.Operation == KvOperation.Query)
        {
            return command.Key == ClassReport.Question.Key
                ? Task.FromResult(new KvReply(new KvResult(KvStatus.Ok, SpanWriter.Encode(Report().Write))))
                : _queries.AnswerAsync(command, client);
        }

        var leads = _server.Replica is { Raft.Role: Role.Leader, IsStopped: false };
        // Only the leader is sure of the version. A call without a client is the question of a MethodGate.
        if (!leads && command.ClientId != default)
            return null;
        if (leads && !Leader.Admits())
            return ExecuteLaterAsync(command, client);
        return (State.WhyUnknown(command.Request) ?? Health.WhyLogIsFull(command.Request)) is { } problem
            ? Task.FromResult(new KvReply(KvStatus.Rejected, problem))
            : null;
    }

    /// <summary>Adds the warnings of the class to a status.</summary>
    public ServerStatus WithWarnings(ServerStatus status)
    {
        var waiting = _class.Newest.Number > State.Version.Number
            ? $"version {_class.Newest.Number} of {State.Name} begins when all members answer, have it, and agree"
            : null;
        string?[] warnings = [Health.MemoryWarning(), Leader.Obstacle ?? waiting, Clocks.Warning];
        return status with { Warnings = [.. status.Warnings, .. warnings.OfType<string>()] };
    }

    public void Dispose()
    {
        Leader.Dispose();
        _queries.Dispose();
    }

    private ClassReport Report() => new(
        State.Version.Number, _class.Newest.Number > State.Version.Number ? _class.Newest : HostedVersion.None,
        Health.OwnDifference ?? "", Math.Max(0, _server.Node.Time.GetUtcNow().ToUnixTimeMilliseconds()));

    private async Task<KvReply> ExecuteLaterAsync(KvCommand command, RpcReply? client) =>
        await Leader.TryWaitAsync()
            ? await _server.ExecuteAsync(command, client)
            : new KvReply(
                KvStatus.Busy, "the leader waits for the version, the size or the members' clocks of the class");

    private void OnApplied(LogIndex index, KvCommand command, KvResult result)
    {
        _obsolete.OnApplied(index, command.Request);
        Leader.OnApplied(command);
        Health.OnApplied(index);
        if (LeaderCalls.MayChangeState(command.Request))
            Waiters.OnChange();
    }

    private void OnIdle()
    {
        if (_server.Replica.IsStopped)
            return;
        _server.StateMachine.State.Memory.Measure();
        Health.WarnIfNoWayBack();
        ((IReplicaLoop)_server.Replica).ScheduleTurn();
    }
}
