using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Linearizability;
using RaftKv.Platform;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Workload;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim;

/// <summary>
/// Runs one seed. First, clerks use a cluster while faults occur. Then everything is repaired, the clerks must get
/// their answers, and the cluster must converge. In some seeds, links fail again, but a majority stays connected and
/// must serve a new client. Another client reads every key. At the end the checker judges the whole history.
/// </summary>
internal sealed class Simulation
{
    private static readonly KvModel _model = new();

    private readonly ScenarioRun _run;
    private readonly SeedConfiguration _configuration;
    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly HistoryRecorder<KvInput, KvOutput> _history = new();
    private readonly HistoryClock _clock;
    private readonly RevisionOrder _revisions = new();
    private readonly List<ClerkWorkload> _workloads = [];
    private readonly List<HistoryObserver> _observers = [];
    private readonly FaultInjector[] _faults;
    private readonly List<SimNode> _idle = [];
    private int _visitorWrites;

    public Simulation(ScenarioRun run, SeedConfiguration configuration)
    {
        (_run, _configuration, _world) = (run, configuration, run.World);
        _world.Network.Describe = FrameText.Describe;
        _clock = new HistoryClock(_world.Scheduler);
        _cluster = new SimCluster(_world, configuration);
        for (var client = 1; client <= configuration.Workload.Clerks; client++)
            AddClerk(client);
        _faults =
        [
            new PartitionFaults(_world, _cluster.Hosts, configuration.Faults),
            new SlowLinkFaults(_world, _cluster, configuration),
            new CrashFaults(_world, _cluster.Hosts, configuration.Faults),
            new LeaderFaults(_world, _cluster, configuration),
            new RivalFaults(_world, _cluster, configuration),
            new TransferFaults(_world, _cluster, configuration),
            new PauseFaults(_world, _cluster.Hosts, configuration.Faults),
            new LateReplyFaults(_world, _cluster, configuration),
            new ClockFaults(_world, _cluster, configuration),
            new StandstillFaults(_world, _cluster, configuration),
            new DiskErrorFaults(_world, _cluster.Hosts, configuration.Faults),
            new DiskHangFaults(_world, _cluster, configuration, _observers),
            new DiskLossFaults(_world, _cluster, configuration),
            new MembershipFaults(_world, _cluster, configuration),
            new ReadProbes(_world, _cluster, configuration),
        ];
        (run.Servers, run.CompleteResult) = (_cluster.Hosts, Complete);
    }

    /// <inheritdoc cref="Schedule.Run"/>
    public static SeedResult Run(
        Schedule schedule, TextWriter? trace = null, EscapeDetector? escapes = null, bool recordsIncidents = false,
        Action<SimWorld>? prepare = null) => schedule.Run(trace, escapes, recordsIncidents, prepare);

    public void Run()
    {
        foreach (var node in _world.Nodes.Except(_idle))
            node.Start();
        _run.Inject(_faults);
        _world.RunFor(_configuration.Faults.Duration);
        _run.Repair(_cluster.Hosts);
        var patience = Patience();
        // A user may still be thinking about its last operation.
        var longestThought = _configuration.Workload.ThinkTime * 44;
        if (!_world.RunUntil(() => _workloads.TrueForAll(workload => workload.IsDone), patience + longestThought))
            _run.Fail("progress after the faults", StillWaiting(patience));
        // Before the next write, because a write would also repair a follower that is stuck.
        RequireConvergence();
        if (_configuration.ClusterFaults.LosesLinksForGood)
        {
            var ledTerms = _cluster.Checks.LedTerms;
            LastingPartition.Begin(_world, _cluster.Hosts);
            Visit("visitor", patience);
            if (_cluster.Checks.LedTerms > ledTerms)
                _cluster.Checks.Situations.Reach(Situation.ElectedInLastingPartition);
            _world.Network.Heal();
        }

        Visit("audit", patience);
        RequireConvergence();
        foreach (var side in _cluster.Sides)
        {
            if (!_world.RunUntil(() => side.Unsettled() is null, patience))
                _run.Fail("progress of a side group", side.Unsettled()!);
        }

        // Judge the answers first: another failure may be the consequence of an impossible answer.
        foreach (var history in _cluster.Sides.Select(side => side.History).Prepend(_history.ToHistory()))
        {
            var verdict = Checker.Check(_model, history, HistoryBudget.Budget).Verdict;
            if (verdict == Verdict.Illegal)
                EndAtImpossibleAnswer(history);
            if (verdict == Verdict.Unknown)
                _run.Undecided = HistoryBudget.Exceeded;
        }
    }

    /// <summary>Ends the trace at the first answer that no order of the operations explains.</summary>
    private void EndAtImpossibleAnswer(IReadOnlyList<Operation<KvInput, KvOutput>> history)
    {
        var at = Checker.FirstImpossibleReturn(_model, history, HistoryBudget.Budget) ?? _world.Scheduler.NowTicks;
        _world.Scheduler.FailEarlier(at, new Diagnostics.InvariantViolationException(
            "linearizability", HistoryText.Explain(history, HistoryBudget.Steps)));
    }

    /// <summary>Finds the smallest set of operations that contradict each other.</summary>
    private IReadOnlyList<Operation<KvInput, KvOutput>> Contradiction()
    {
        foreach (var history in _cluster.Sides.Select(side => side.History).Prepend(_history.ToHistory()))
        {
            if (Checker.Explain(_model, history, HistoryBudget.Budget) is { } explanation)
                return [.. explanation.Core.Select(index => history[index])];
        }

        return [];
    }

    private void AddClerk(int client)
    {
        var host = _world.AddNode($"c{client}", platform =>
        {
            var clerk = NewClerk(platform, client);
            var users = new Task[_configuration.Workload.CallersPerClerk];
            for (var caller = 0; caller < _configuration.Workload.CallersPerClerk; caller++)
            {
                var user = (client * 10) + caller;
                var workload = new ClerkWorkload(
                    _configuration, _world, clerk, _cluster, platform.Time, user);
                _workloads.Add(workload);
                users[caller] = workload.RunAsync();
            }

            _ = GuardAsync(platform, ServeAsync(clerk, users));
        });
        // Do not start a client without any planned operation: it would only open a session.
        if (Enumerable.Range(0, _configuration.Workload.CallersPerClerk)
            .All(caller => _world.Decisions.Incidents.PlanOf(Concern.Workload, (client * 10) + caller) is []))
            _idle.Add(host);
    }

    /// <summary>
    /// Disposes the Clerk after its last operation. Otherwise it would keep its session alive, and the log would never
    /// stop growing.
    /// </summary>
    private static async Task ServeAsync(Clerk clerk, Task[] users)
    {
        foreach (var user in users)
            await user;
        await clerk.DisposeAsync();
    }

    private Clerk NewClerk(NodePlatform platform, int client)
    {
        var observer = new HistoryObserver(
            _history, _clock, _revisions, _world.Scheduler, _cluster.Checks.Situations, client);
        _observers.Add(observer);
        return new Clerk(platform, new ClerkOptions
        {
            Endpoints = _cluster.Addresses,
            ClusterId = SimCluster.ClusterId,
            AttemptTimeout = _configuration.Workload.AttemptTimeout,
            OperationTimeout = client > 0 && _configuration.Workload.OperationTimeout > TimeSpan.Zero
                ? _configuration.Workload.OperationTimeout : Timeout.InfiniteTimeSpan,
            Reads = new ReadOptions
            {
                Consistency = _configuration.Raft.LeaseReads ? ReadConsistency.Lease : ReadConsistency.ReadIndex,
                // A removed server would never answer.
                Servers = _configuration.Workload.AnyServerPercent >= 50
                    && _configuration.ClusterFaults.MembershipEvery == TimeSpan.Zero
                    ? _cluster.Addresses : null,
            },
            Observer = observer,
        });
    }

    /// <summary>The time in which a repaired cluster must recover.</summary>
    /// <remarks>
    /// A sender gives up a connection with lost bytes only after SilenceMost. Elections and retries come after that. In
    /// the worst case, all servers but one then need a snapshot, have to begin again with a newer one, and receive the
    /// entries after it one by one. Their pieces queue at the leader's disk, which reads one at a time.
    /// </remarks>
    private TimeSpan Patience()
    {
        var snapshot = (double)_cluster.SnapshotBytes;
        var perEntry = (_configuration.Faults.Latency * 2) + _configuration.Faults.FlushLatency;
        var perPiece = perEntry + (_configuration.Faults.FlushLatency * (_cluster.Hosts.Count - 1));
        var catchUp = (perPiece * (2 * snapshot / _configuration.Storage.SnapshotChunkBytes))
            + (perEntry * _cluster.Checks.LastCommitted.Value);
        var limited = _configuration.Raft.SnapshotBytesPerSecond is > 0 and var rate
            ? TimeSpan.FromSeconds(2 * snapshot * _cluster.Hosts.Count / rate) : TimeSpan.Zero;
        return _world.Network.Options.SilenceMost + (_configuration.ElectionTimeout * 40) + catchUp + limited;
    }

    private void RequireConvergence()
    {
        var patience = Patience();
        if (_world.RunUntil(() => _cluster.Unsettled() is null, patience) || _world.Failure is not null)
            return;
        // The leader may have committed a backlog meanwhile. Then its snapshot is larger than the limit assumed.
        var more = Patience() - patience;
        if (more > TimeSpan.Zero && _world.RunUntil(() => _cluster.Unsettled() is null, more))
            return;
        _run.Fail("convergence after the faults",
            $"{Seconds.Duration(more > TimeSpan.Zero ? patience + more : patience)} after everything was repaired, "
            + $"{_cluster.Unsettled()}; {_cluster.DescribeFollowers()}");
    }

    /// <summary>Lets a new client write once and read every key.</summary>
    private void Visit(string name, TimeSpan patience)
    {
        if (_world.Failure is not null)
            return;
        var isDone = false;
        _world.AddNode(name, platform => _ = GuardAsync(platform, ReadAllAsync(NewClerk(platform, 0)))).Start();
        if (!_world.RunUntil(() => isDone, patience))
            _run.Fail("progress after the faults", StillWaiting(patience));

        async Task ReadAllAsync(Clerk clerk)
        {
            while (!await WriteAsync(clerk, $"0.{++_visitorWrites} "))
            {
            }

            await clerk.GetAsync("fresh");
            for (var key = 0; key < _configuration.Workload.Keys; key++)
                await clerk.GetAsync($"k{key}");
            await clerk.DisposeAsync();
            isDone = true;
        }

        // The first attempt may reach a server that is about to stop, and the session may expire before the second.
        static async Task<bool> WriteAsync(Clerk clerk, string value)
        {
            try
            {
                await clerk.PutAsync("fresh", value);
                return true;
            }
            catch (ClerkOutcomeUnknownException)
            {
                return false;
            }
        }
    }

    private async Task GuardAsync(NodePlatform platform, Task work)
    {
        try
        {
            await work;
        }
        catch (Exception failure)
        {
            _world.Scheduler.Fail((SimLoop)platform.Loop, failure);
        }
    }

    private string StillWaiting(TimeSpan patience)
    {
        string[] waiting = [.. _observers.SelectMany(observer => observer.Waiting)];
        return $"{Seconds.Duration(patience)} after everything was repaired, {waiting.Length} operations still wait: "
            + string.Join("; ", waiting.Take(5)) + (waiting.Length > 5 ? "; …" : "");
    }

    private SeedResult Complete(SeedResult result)
    {
        result = result with
        {
            Operations = _workloads.Sum(workload => workload.Operations),
            UnknownOperations = _observers.Sum(observer => observer.UnknownOutcomes),
            Elections = _cluster.Checks.LedTerms,
            Situations = _cluster.Checks.Situations.ByName(),
        };
        if (!_run.IsTraced)
            return result;
        var contradiction = result.Property == "linearizability" ? Contradiction() : [];
        var culprit = _cluster.Sides.Select(side => side.FindCulprit(contradiction))
            .FirstOrDefault(culprit => culprit is not null);
        var (group, logs) = culprit ?? (GroupId.First, _cluster.Checks.DescribeLogs());
        return result with
        {
            Contradiction = contradiction,
            Logs = [.. logs],
            States = [.. result.States.Where(change => change.Part == group.Value)],
            ConcernsFailure = line => GroupLines.Concerns(group, line),
        };
    }
}
