using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Clients;

/// <summary>Lets the servers of a seed host a class, and its clients call it.</summary>
internal sealed class ClassWorkload : IWorkload
{
    private readonly List<ClassHistory> _histories = [];
    private readonly List<ClassClient> _clients = [];
    private readonly SeedConfiguration _configuration;
    private readonly ScenarioRun _run;
    private readonly SimCluster _cluster;
    private readonly ClassUnderTest _tested;
    private readonly ClassClocks _clocks;
    private readonly ClassReplays _replays;
    private readonly AutoStart? _autoStart;
    private readonly ClassDashboard? _dashboard;
    private int _lastClient;

    // The position of a visitor's first call, if the state was far beyond its room then.
    private int? _callWithoutRoom;

    public ClassWorkload(ScenarioRun run, SimCluster cluster, SeedConfiguration configuration, ClassUnderTest tested)
    {
        _run = run;
        _cluster = cluster;
        _configuration = configuration;
        _tested = tested;
        _replays = new ClassReplays(run.World, cluster, configuration);
        Servers = new ClassServers(run, cluster, configuration, tested, _replays);
        var hasTime = configuration.Class is not null || Servers.Code.Newest.Number > 0;
        _clocks = new ClassClocks(run.World, cluster, configuration, hasTime);
        _clocks.SetFirstClock();
        if (configuration.Class is { StartsAuto: true, WaitsForAllMembers: var waitsForAll })
            _autoStart = new AutoStart(run.World, cluster, waitsForAll);
        if (configuration.Class is { ChangesRuntime: true })
            _ = new ClassRuntimes(run.World, cluster);
        if (configuration.Class is { HasDashboard: true })
            _dashboard = new ClassDashboard(run.World, cluster, configuration.ElectionTimeout);
        // Calls wait outside the log for a version. Only another entry, such as a new session, makes the leader lag.
        Servers.Pauses.Began += (server, _) =>
        {
            if (server.Replica.Raft.Role == Role.Leader)
                _dashboard?.Visit(server.Node.Options.Address);
        };
        BeginHistory();
    }

    public ClassServers Servers { get; }

    public IEnumerable<string> Waiting => _clients.SelectMany(client => client.Waiting);

    public bool IsDone => _clients.TrueForAll(client => client.IsClosed) && _dashboard is not { OpenVisits: > 0 }
        && Servers.Drift is not { IsDone: false };

    public TimeSpan LongestPause => _configuration.ElectionTimeout * 20;

    /// <summary>The state of the server that has applied the most; null before the first command.</summary>
    private InstanceState? Latest =>
        _cluster.ServersOf(_cluster.Current.Groups[0]).MaxBy(server => server.Replica.Applied)?.StateMachine
            is { State.Class: { Commands: > 0, Object.Worker.IsBusy: false } } store
            ? CheckedClass.StateOf(store)
            : null;

    public void Start()
    {
        Servers.Start();
        Servers.Drift?.Start();
        _clocks.Start();
        _replays.Start();
        _dashboard?.Start();
        _clients.ForEach(client => client.Start());
    }

    /// <summary>
    /// One check and one reload for a version may delay a call. So may one question to a slow member, if the class has
    /// no version yet or the clocks of the others disagree.
    /// </summary>
    public void StartSteadyClient(AvailabilityCheck check)
    {
        var world = _run.World;
        var pauses = new List<(KvServer Server, TimeSpan End)>();
        Servers.Pauses.Began += (server, duration) => pauses.Add((server, world.Now + duration));
        check.Excuse(
            () => pauses.Exists(pause => world.Now < pause.End && pause.Server.Replica.Raft.Role == Role.Leader),
            limit: 2 * (_configuration.Class?.VersionWork ?? TimeSpan.Zero));
        check.Excuse(
            () => _cluster.Leaders.Any(leader => leader.Server?.Class?.Leader.WaitsForReports == true),
            limit: _cluster.Machines[0].Options.Replica.Raft.MemberCallTimeout);
        AddClient(_configuration.Workload with { OperationTimeout = TimeSpan.Zero }).CallSteadily(check);
    }

    public void Stop()
    {
        Servers.Stop();
        Servers.Drift?.Repair();
        _clocks.Stop();
        _replays.Stop();
        _dashboard?.Stop();
        _clients.ForEach(client => client.Close());
    }

    /// <summary>Replaces the clients after a restore or a recovery, which may have lost their commands.</summary>
    public void FollowNewCluster()
    {
        _clients.ForEach(client => client.Crash());
        _clients.Clear();
        BeginHistory();
        _clients.ForEach(client => client.Start());
    }

    public Func<bool> Visit(string name)
    {
        if (Servers.RoomBytes > 0 && Latest is { Version.Number: > 0 } state
            && state.Snapshot.Length > Servers.RoomBytes * 3 / 2)
            _callWithoutRoom = _histories[^1].Calls.Count;
        var visitor = AddClient(_configuration.Workload with { OperationTimeout = TimeSpan.Zero });
        visitor.Visit();
        Func<bool>? haveTimersRun = null;
        return () => visitor.IsClosed && (haveTimersRun ??= _clocks.MakeTimersDue())();
    }

    public void Judge()
    {
        foreach (var history in _histories.TakeWhile(_ => _run.World.Failure is null))
            history.Judge(history == _histories[^1] ? Latest : null, ClassDrift.Undo);
        if (_run.World.Failure is null)
            Servers.Drift?.RequireEqualStates();
        if (_run.World.Failure is null && _callWithoutRoom is { } at && _histories[^1].Calls[at].Result is not null)
            _run.Fail("a class stays within its memory", $"a full server has run {_histories[^1].Calls[at]}");
        SeedChecks.Difference.Run(_run, _configuration, () => Servers.Drift!.DifferAndRepair(CallOnce));
        if (_run.World.Failure is null && _autoStart is not null)
            _run.Check(SeedChecks.EmptyDirectories.Name, _autoStart.CheckEmptyDirectories);
        SeedChecks.LastVersion.Run(_run, _configuration, Servers.DeployAtEnd);
    }

    public SeedResult Complete(SeedResult result) => result with
    {
        Operations = _histories.Sum(history => history.Calls.Count),
        UnknownOperations = _histories.Sum(one => one.Calls.Count(call => call is { Result: null, HasFailed: false })),
    };

    private Func<bool> CallOnce(bool isQuery)
    {
        var client = AddClient(_configuration.Workload with { OperationTimeout = TimeSpan.Zero });
        client.CallOnce(isQuery);
        return () => client.IsClosed;
    }

    private void BeginHistory()
    {
        var history = new ClassHistory(_run, _tested);
        _histories.Add(history);
        var group = _cluster.Current.Groups[0];
        group.Class = () => Servers.Code;
        group.CommandApplied += (_, _, _) => Servers.RequireNoAlarm();
        group.Inherited += origin =>
            history.BeginWith(LogStep.Replay(origin, _configuration.Sizes).State, Servers.Code);
        group.CommandApplied += (index, command, result) => history.Applied(index, command, result);
        group.CommandApplied += (_, command, _) => _clocks.Applied(command);
        group.CommandApplied += (index, _, _) => _replays.Applied(index);
        group.CommandApplied += (index, command, result) =>
        {
            // A server that restarts applies old commands again.
            if (index > group.Applied)
                NoteSituations(command, result, history);
        };
        while (_clients.Count < _configuration.Workload.Clerks)
            AddClient(_configuration.Workload);
    }

    private void NoteSituations(KvCommand command, KvResult result, ClassHistory history)
    {
        if (command.Operation != KvOperation.Call || result.Status != KvStatus.Ok)
            return;
        if (command.Key == LeaderCalls.Upgrade.Key && history.Calls.Any(call => call.Position is not null))
            _cluster.Situations.Reach(Situation.ClassUpgradedWithData);
        if (_cluster.Machines.Any(machine => machine.Server?.Class is { Waiters.HasSharedQuery: true }))
            _cluster.Situations.Reach(Situation.QueryShared);
    }

    private ClassClient AddClient(WorkloadSettings settings)
    {
        _clients.Add(new ClassClient(_run, _cluster, settings, _tested, _histories[^1], ++_lastClient)
        {
            WaitsInCrowds = _configuration.Class is { WaitsInCrowds: true },
            AsksFollowers = _configuration.Class is { AsksFollowers: true } && _configuration.HasFixedMembers(),
            UsesKeys = _configuration.Class?.UsesKeys ?? _tested.Class.Rules.KeyLifetimeMs > 0,
            TrySlowDown = Servers.TrySlowDown,
        });
        return _clients[^1];
    }
}
