using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Linearizability;
using RaftKv.Platform;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Workload;

/// <summary>Clerks that read and write a few keys. The checker searches for an order of their operations.</summary>
internal sealed class PlainWorkload : IWorkload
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
    private readonly List<SimNode> _hosts = [];
    private readonly StaleReads _staleReads = new();
    private readonly CheckedStore? _store;
    private int _visitorWrites;

    public PlainWorkload(ScenarioRun run, SimCluster cluster, SeedConfiguration configuration)
    {
        (_run, _world, _cluster, _configuration) = (run, run.World, cluster, configuration);
        _clock = new HistoryClock(_world.Scheduler);
        // The checker knows neither the past nor leases.
        if (configuration.Workload is { Mix.Past: > 0 } or { Mix.Locks: > 0 } or { StaleReadPercent: > 0 })
        {
            _store = new CheckedStore(_world, configuration);
            cluster.Applied += _store.Oracle.Applied;
        }

        for (var client = 1; client <= configuration.Workload.Clerks; client++)
            AddClerk(client);
    }

    public IEnumerable<string> Waiting => _observers.SelectMany(observer => observer.Waiting);

    public bool IsDone => _workloads.TrueForAll(workload => workload.IsDone);

    /// <summary>A user may still be thinking about its last operation.</summary>
    public TimeSpan LongestPause => _configuration.Workload.ThinkTime * 44;

    public void Start() => _hosts.ForEach(host => host.Start());

    /// <summary>Whether a write that began before a time still waits.</summary>
    public bool WaitsForWrite(long sinceTicks) => _observers.Exists(client => client.WaitsForWrite(sinceTicks));

    public void Judge()
    {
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

    public SeedResult Complete(SeedResult result) => result with
    {
        Operations = _workloads.Sum(workload => workload.Operations),
        UnknownOperations = _observers.Sum(observer => observer.UnknownOutcomes),
        Contradiction = _run.IsTraced && result.Property == "linearizability" ? Contradiction() : [],
    };

    public Func<bool> Visit(string name)
    {
        var isDone = false;
        _world.AddNode(name, platform => _ = GuardAsync(platform, ReadAllAsync(NewClerk(platform, 0)))).Start();
        return () => isDone;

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
                    _configuration, _world, clerk, _cluster, platform.Time, _staleReads, user);
                _workloads.Add(workload);
                users[caller] = workload.RunAsync();
            }

            _ = GuardAsync(platform, ServeAsync(clerk, users));
        });
        // Do not start a client without any planned operation: it would only open a session.
        if (Enumerable.Range(0, _configuration.Workload.CallersPerClerk)
            .All(caller => _world.Decisions.Incidents.PlanOf(Concern.Workload, (client * 10) + caller) is []))
            return;
        _hosts.Add(host);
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
            _history, _clock, _revisions, _world.Scheduler, _cluster.Checks.Situations, client)
        {
            Model = _store is null ? null : new CheckedCalls(_world, _store),
        };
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
}
