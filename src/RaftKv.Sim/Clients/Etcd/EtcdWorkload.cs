using System.Text;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>
/// Clients of the etcd API on all members. When the faults have ended, another client ends their locks and leases, and
/// lets their watches catch up. Then the calls are compared with the model of etcd.
/// </summary>
internal sealed class EtcdWorkload : IWorkload
{
    private readonly ScenarioRun _run;
    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly Notes _notes;
    private readonly Witness _witness;
    private readonly List<SimNode> _hosts = [];
    private Instant _start = Instant.Empty;
    private bool _isVisited;
    private EtcdClient? _interrupter;
    private int _interruptions;

    /// <summary>Between two histories, no client compacts beyond the first: the second needs those changes.</summary>
    private long _judgedRevision = long.MaxValue;

    public EtcdWorkload(ScenarioRun run, SimCluster cluster, SeedConfiguration configuration)
    {
        (_run, _world, _cluster) = (run, run.World, cluster);
        cluster.Configure(configuration.Etcd!.Configure);
        var spaceLog = new SpaceLog(run, configuration);
        _notes = new Notes(_world, new EtcdMembers(run, cluster, configuration), spaceLog, configuration);
        cluster.ServerStarted += (host, _, _, _) =>
        {
            if (cluster.ServerOn(host) is { } server)
                Observe(server.StateMachine);
        };
        _witness = _notes.Witness;
        for (var number = 1; number <= configuration.Workload.Clerks; number++)
        {
            var lanes = Enumerable.Range(0, configuration.Workload.CallersPerClerk)
                .Select(caller => Lanes.Cluster.OfClient(number, caller)).ToList();
            _hosts.Add(AddClient($"c{number}", client => lanes.ForEach(
                lane => _notes.Begin(Activity.Caller, () => CallAsync(client, lane)))));
        }

        if (configuration.ClusterFaults is { AimsAtPairs: true } or { AbsenceEvery.Ticks: > 0 }
            || configuration.Availability is not null)
            _hosts.Add(AddClient("admin", client => _interrupter = client));
        _hosts.Add(AddClient("witness", client => _witness.Follow(client, () => IsDone)));
        _hosts.Add(AddClient("closer", async client =>
        {
            var closing = new Closing(client, run);
            await closing.RunAsync();
            await _witness.CatchUpAsync(client);
            IsDone = true;
            await closing.EndLateLeasesAsync(() => _isVisited);
        }));
    }

    public IEnumerable<string> Waiting => _notes.Calls.Where(call => !call.HasEnded)
        .Select(call => $"{call} (called at {Seconds.Moment(call.CalledTicks)})");

    public bool IsDone { get; private set; }

    /// <summary>Leases may have to expire, and a server may take its time to give a call up.</summary>
    /// <remarks>The results in sessions can fill a store. Then writes wait until those sessions expire.</remarks>
    public TimeSpan LongestPause => TimeSpan.FromSeconds(20)
        + (_notes.Members.DoSessionsKeepBallast ? 2 * KvLimits.Default.SessionTimeout : TimeSpan.Zero);

    public bool CanCompact => _interrupter is not null && !_notes.HaveFaultsEnded;

    public bool CanChangePermissions => CanCompact && _notes.Logins.Count > 0;

    public void Start() => _hosts.ForEach(host => host.Start());

    public void StartSteadyClient(Checks.AvailabilityCheck check)
    {
        var host = AddClient("steady", client =>
            _notes.Begin(Activity.Caller, () => new SteadyClient(client).RunAsync(check)));
        host.Start();
    }

    /// <inheritdoc cref="SpaceLog.Observe"/>
    public void Observe(KvStateMachine store) => _notes.Space.Observe(store);

    public void Stop() => _notes.End = _world.Now;

    public void CancelCalls(SimNode server) => _notes.Members.BreakCalls(server);

    public void Compact(IDecisions choose) => Interrupt(WriteAndCompactAsync);

    public void ChangePermissions() => Interrupt(operation => new UserOperations(operation).SuspendUserAsync());

    /// <summary>The search takes a put for a call whose outcome is unknown.</summary>
    public void Excuse(KvRequest request)
    {
        if (request.Operation != KvOperation.Put)
            return;
        var put = KeyRequests.Put($"{request.Key}", Encoding.UTF8.GetString(request.Value.Span));
        _notes.Calls.Add(Exchange.Unobserved("the operator's", new Timed(_world.Now.Ticks, put)));
    }

    public Func<bool> Visit(string name)
    {
        var isDone = false;
        _isVisited = true;
        AddClient(name, async client =>
        {
            // A full store needs a compaction, and no client compacts what the witness lacks.
            _witness.Follow(client, () => isDone);
            await client.InsistAsync(KeyRequests.Put("fresh", name));
            await client.InsistAsync(KeyRequests.Everything);
            await _witness.CatchUpAsync(client);
            isDone = true;
        }).Start();
        return () => isDone;
    }

    public void Judge()
    {
        // After another failure, the witness may lack changes.
        if (_world.Failure is not null || JudgeHistory() is null)
            return;
        Checks.SeedChecks.EtcdStreams.Run(_run, _notes.Configuration, RunFinalChecks);
        Checks.SeedChecks.GoodClient.Run(_run, _notes.Configuration, RunGoodClient);
        if (_notes.Calls.FindLast(call => call.Response is SnapshotResponse) is { } snapshot)
            _run.Check(Checks.SeedChecks.EtcdImport.Name, new MoveCheck(_run, snapshot).Run);
    }

    /// <summary>Judges the calls so far, because a restore is about to undo some of them.</summary>
    /// <returns>The end of that order; null if there is none.</returns>
    public Instant? EndHistory()
    {
        // A backup or an error can show the effect of a revision that no client has seen, so the order needs all.
        var group = _cluster.Current.Groups[0];
        _world.Await("the watch of all keys", () =>
        {
            var upToDate = _cluster.ServersOf(group).FirstOrDefault(server => server.Replica.Applied >= group.Applied);
            if (upToDate is null)
                return false;
            _notes.Revision = Math.Max(_notes.Revision, upToDate.StateMachine.Revision);
            return _witness.Revision >= _notes.Revision;
        });
        _judgedRevision = _witness.Revision;
        return JudgeHistory();
    }

    /// <summary>Begins another history with the state of a backup. The clients go on, but no server runs.</summary>
    public void BeginHistory(Instant judged, ReplayedLog log, long? bump)
    {
        _world.Await("the last answers", () => _notes.Calls.TrueForAll(call => call.HasEnded || call.Process is null));
        // The clients read those answers.
        _world.Sleep(TimeSpan.FromMilliseconds(1));
        var now = _world.Now.Ticks;
        var rules = new StoreRules(_notes.Configuration);
        _start = RestoredModel.Of(judged, log, bump, left => now + rules.ShortestTicks((long)left.TotalSeconds));
        _judgedRevision = long.MaxValue;
        _witness.Restart(_start.Revision);
        _notes.Revision = _start.Revision;
        _notes.Members.ReplacedTicks = now;
        _notes.Space = new SpaceLog(_run, _notes.Configuration);
        _notes.Space.Inherit(log, _start.Revision);
        var compaction = new CompactionRequest { Revision = _start.Keys.Compacted };
        _notes.Calls.Add(Exchange.Unobserved("the restore's", new Timed(now + 1, compaction)));
    }

    public SeedResult Complete(SeedResult result) => result with
    {
        Operations = _notes.Calls.Sum(call => call.Requests.Count),
        UnknownOperations = _notes.Calls.Count(call => call.IsUnknown && !MethodPaths.IsStream(call.Path)),
    };

    /// <returns>The end of an order that explains the calls since the last restore; null if there is none.</returns>
    private Instant? JudgeHistory()
    {
        _run.NoteCheck(Checks.SeedChecks.EtcdOracle.Name);
        var calls = _notes.Calls.FindAll(call => call.CalledTicks > _notes.Members.ReplacedTicks);
        var judgement = AlarmCheck.Run(calls, _notes.Space) is { } wrong ? new Judgement(wrong) : Judgement.Of(
            [.. AlarmCheck.WithoutRefusals(calls, _notes.Space)], _witness.Changes, _notes.Configuration,
            _notes.Space.Compactions(_witness.Revision), _start, _notes.Space.Users);
        if (judgement.First is not var (ticks, property, details))
            return judgement.Last;
        if (judgement.IsUndecided)
            _run.Undecided = $"the search has reached its limit; in its best order, {details}";
        else
            _world.Scheduler.FailEarlier(ticks, new InvariantViolationException(property, details));
        return null;
    }

    private void RunFinalChecks()
    {
        Task? checks = null;
        AddClient("drills", client => checks = new EtcdFinalChecks(client, _cluster).RunAsync()).Start();
        _world.Await("the drills of the etcd API", () => checks is { IsCompleted: true });
        checks!.GetAwaiter().GetResult();
    }

    private void RunGoodClient()
    {
        Task? check = null;
        AddClient("slow", slow =>
            AddClient("good", good => check = new GoodClientCheck(good, slow, _cluster).RunAsync()).Start()).Start();
        _world.Await("a good client", () => check is { IsCompleted: true });
        check!.GetAwaiter().GetResult();
    }

    /// <summary>Adds the host of a client, whose calls are judged with the others. The caller starts it.</summary>
    public SimNode AddClient(string name, Action<EtcdClient> run)
    {
        SimNode? host = null;
        return host = _world.AddNode(name, _ => run(new EtcdClient(host!, _notes)));
    }

    /// <summary>Runs the planned operations of a caller, or random ones while there are faults.</summary>
    private async Task CallAsync(EtcdClient client, Lane lane)
    {
        var incidents = _world.Decisions.Incidents;
        foreach (var planned in incidents.PlanOf(lane) ?? Draw(lane))
        {
            incidents.Announce(planned);
            await client.WaitAsync(new TimeSpan(Math.Max(0, planned.AtTicks - _world.Now.Ticks)));
            incidents.TryBegin(planned.Incident, _world.Now.Ticks);
            // The first operations create the users and the keys.
            if (_cluster.DoClientsPause && planned.Incident.Number > 1)
                continue;
            var operation = new Operation(client, planned.Incident);
            _world.Trace.Incident = planned.Incident;
            var running = RunAsync(operation, planned.Incident);
            _world.Trace.Incident = null;
            var revision = _notes.Revision;
            await running;
            if (_notes.Revision > revision && operation.Choose(100) < _notes.Settings.Mix.ReadBackPercent)
                await ReadBackAsync(operation);
        }
    }

    private Task ReadAsync(Operation operation, KeyRequests keys) => _notes.Settings.ReadsInCrowds && operation.OneIn(8)
        ? RangeOperations.RunCrowdAsync(operation, keys)
        : RangeOperations.RunAsync(operation, keys.Range());

    /// <summary>A member that lags shows it only in the moment after a write.</summary>
    private Task ReadBackAsync(Operation operation) => _notes.Settings.Mix.Snapshots > 0 && operation.OneIn(3)
        ? new SnapshotOperations(operation).RunAsync()
        : RangeOperations.RunAsync(operation, new KeyRequests(operation).Range());

    /// <summary>A change of the users takes a revision without a key, which only a snapshot can read back.</summary>
    private async Task ChangeUsersAsync(Operation operation)
    {
        var revision = _notes.Revision;
        await new UserOperations(operation).RunAsync();
        if (_notes.Revision > revision && _notes.Settings.Mix.ReadBackPercent > 0)
            await new SnapshotOperations(operation).RunAsync();
    }

    private void Interrupt(Func<Operation, Task> run)
    {
        var operation = new Operation(_interrupter!, Lanes.Cluster.Interruptions.Incident(++_interruptions));
        operation.Client.Host.Post(() => _notes.Begin(Activity.Caller, () => run(operation)));
    }

    /// <summary>No client may compact what the witness lacks, so this gives the witness a moment.</summary>
    private async Task WriteAndCompactAsync(Operation operation)
    {
        var keys = new KeyRequests(operation);
        await operation.CallAsync(keys.Put(lease: 0), Login.Root);
        await operation.CallAsync(keys.Put(lease: 0), Login.Root);
        if (_witness.Revision < _notes.Revision)
            await operation.PauseAsync(0.1);
        await operation.CallAsync(keys.Compaction(Math.Min(_witness.Revision, _judgedRevision)), Login.Root);
    }

    /// <summary>Some compactions remove history that was written while a long read goes on.</summary>
    private async Task CompactAsync(Operation operation, KeyRequests keys)
    {
        var reading = Task.CompletedTask;
        if (_notes.Settings is { TurnTime.Ticks: > 0, StallTime.Ticks: > 0 } && operation.OneIn(4))
        {
            reading = operation.OneIn(3)
                ? new SnapshotOperations(operation).RunAsync()
                : operation.CallAsync(new RangeRequest { Key = KeyRequests.Zero, RangeEnd = KeyRequests.Zero });
            for (var puts = 0; puts < 4; puts++)
                await operation.CallAsync(keys.Put(lease: 0));
        }

        await operation.CallAsync(keys.Compaction(Math.Min(_witness.Revision, _judgedRevision)));
        // The check of hashes does not follow an operator's upgrades and restores.
        if (_notes.Configuration.Operator is null && operation.OneIn(4))
            await operation.CallAsync(new HashKVRequest { Revision = operation.OldestRevision() });
        await reading;
    }

    private IEnumerable<PlannedIncident> Draw(Lane lane)
    {
        var (think, configuration) = (_world.Decisions.Stream(lane), _notes.Configuration);
        for (var number = 1; ; number++)
        {
            // Until the first election, every call would fail.
            var at = (number == 1 ? configuration.ElectionTimeout * 1.5 : _world.Now)
                + think.Exponential("think", configuration.Workload.ThinkTime);
            if (at >= _notes.End)
                yield break;
            yield return new PlannedIncident(lane.Incident(number), at.Ticks);
        }
    }

    private Task RunAsync(Operation operation, Incident incident)
    {
        var (mix, keys) = (_notes.Settings.Mix, new KeyRequests(operation));
        if (incident is { Lane: 10, Number: 1 } && mix.Users > 0)
            return new UserOperations(operation).SetUpAsync();
        if (_notes.Configuration.Workload.Keys > EtcdSettings.FewKeys && (incident.Number == 1 || operation.OneIn(12)))
            return keys.FillAsync(incident);
        return operation.Weighted<Func<Task>>(
            (mix.Ranges, () => ReadAsync(operation, keys)),
            (mix.Puts, () => operation.CallAsync(keys.Put(operation.Lease()))),
            (mix.Deletes, () => operation.CallAsync(keys.Delete())),
            (mix.Transactions, () => operation.CallAsync(keys.Transaction())),
            (mix.Compactions, () => CompactAsync(operation, keys)),
            (mix.Leases, () => new LeaseOperations(operation).RunAsync()),
            (mix.Watches, () => operation.InBackground(Activity.Watch, new Watcher(operation).RunAsync)),
            (mix.Locks, () => new LockOperations(operation).RunAsync()),
            (mix.Users, () => ChangeUsersAsync(operation)),
            (_notes.Settings.Space?.Weight ?? 0, () => SpaceOperations.RunAsync(operation)),
            (mix.Snapshots, () => new SnapshotOperations(operation).RunAsync()),
            (mix.Members, () => new MemberOperations(operation, _cluster).RunAsync()))();
    }
}
