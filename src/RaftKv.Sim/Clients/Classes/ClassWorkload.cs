using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Clients;

/// <summary>Lets the servers of a seed host a class, and its clients call it.</summary>
internal sealed class ClassWorkload : IWorkload
{
    private readonly CheckedClass _class;
    private readonly ClassHistory _history;
    private readonly List<ClassClient> _clients = [];
    private readonly Func<WorkloadSettings, ClassClient> _addClient;
    private readonly SeedConfiguration _configuration;
    private readonly ScenarioRun _run;

    public ClassWorkload(ScenarioRun run, SimCluster cluster, SeedConfiguration configuration, ClassUnderTest tested)
    {
        _run = run;
        _configuration = configuration;
        _class = new CheckedClass(run, tested);
        _history = new ClassHistory(run, tested);
        _addClient = settings =>
        {
            _clients.Add(new ClassClient(run.World, cluster, settings, tested, _history, _clients.Count + 1));
            return _clients[^1];
        };
        cluster.Configure = WithClass;
        cluster.Current.Groups[0].CommandApplied += (_, command, result) => _history.Applied(command, result);
        while (_clients.Count < configuration.Workload.Clerks)
            _addClient(configuration.Workload);
    }

    public IEnumerable<string> Waiting => _clients.SelectMany(client => client.Waiting);

    public bool IsDone => _clients.TrueForAll(client => client.IsClosed);

    public TimeSpan LongestPause => _configuration.ElectionTimeout * 20;

    public void Start() => _clients.ForEach(client => client.Start());

    public void Stop() => _clients.ForEach(client => client.Close());

    public Func<bool> Visit(string name)
    {
        var visitor = _addClient(_configuration.Workload with { OperationTimeout = TimeSpan.Zero });
        visitor.Visit();
        return () => visitor.IsClosed;
    }

    public void Judge()
    {
        if (_run.World.Failure is null)
            _history.Judge(_class.Latest);
    }

    public SeedResult Complete(SeedResult result) => result with
    {
        Operations = _history.Calls.Count,
        UnknownOperations = _history.Calls.Count(call => call is { Result: null, HasFailed: false }),
    };

    /// <summary>Some seeds allow short values only, which would reject most calls.</summary>
    private KvServerOptions WithClass(KvServerOptions options) => options with
    {
        KeyValue = options.KeyValue with
        {
            Class = _class,
            Limits = options.KeyValue.Limits with { MaxValueBytes = KvLimits.Default.MaxValueBytes },
        },
    };
}
