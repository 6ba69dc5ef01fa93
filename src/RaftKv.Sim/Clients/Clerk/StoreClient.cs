using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Workload;

/// <summary>A host with a Clerk. It begins operations at random times, so they overlap.</summary>
internal sealed class StoreClient : RepeatingFaults
{
    /// <summary>Without a limit, an outage would pile up operations that only retry.</summary>
    private const int MostJobs = 8;

    private readonly SimCluster _cluster;
    private readonly SeedConfiguration _configuration;
    private readonly SimNode _host;
    private readonly List<Job> _jobs = [];
    private readonly List<Connection> _connections = [];
    private int _calls;

    /// <param name="world">The world.</param>
    /// <param name="cluster">The servers.</param>
    /// <param name="configuration">The settings of the seed.</param>
    /// <param name="name">The name of the host.</param>
    /// <param name="lane">The number of the client.</param>
    public StoreClient(SimWorld world, SimCluster cluster, SeedConfiguration configuration, string name, int lane)
        : base(world, configuration.Operations!.Interval, Concern.Workload, lane * 10)
    {
        (_cluster, _configuration) = (cluster, configuration);
        _host = world.AddNode(name, _ => Connect(Draws(world.Decisions.Stream(Concern.Workload, (lane * 10) + 1), 0)));
    }

    public required CheckedStore Store { get; init; }

    public required GroupId Group { get; init; }

    /// <summary>The operations with their weights. Without any, the client runs only what it is told.</summary>
    public IReadOnlyList<(int Weight, Func<Job, Task> Run)> Operations { get; init; } = [];

    public new SimWorld World => base.World;

    public NodePlatform Platform => _host.Platform!;

    /// <summary>The number of calls so far.</summary>
    public int Calls => _calls;

    public bool IsIdle => _jobs.Count == 0;

    public IEnumerable<string> Waiting =>
        _jobs.Select(job => job.Title).OfType<string>().Concat(_connections.SelectMany(each => each.Calls.Waiting));

    /// <summary>The servers that the store has, or has had.</summary>
    public IReadOnlyList<string> Servers =>
        Group == GroupId.First ? _cluster.Addresses : [.. _cluster.Addresses.Take(_configuration.Nodes)];

    private bool HasFixedMembers => !Store.IsSharded && !_configuration.Operations!.ChangesMembers
        && _configuration.ClusterFaults is { MembershipEvery.Ticks: 0, DiskLossAfter.Ticks: 0 };

    public override void Start()
    {
        _host.Start();
        if (Operations.Count > 0)
            base.Start();
    }

    public string NextName() => $"{_host.Name}.{++_calls}";

    public void Reach(bool isReached, Situation situation)
    {
        if (isReached)
            _cluster.Checks.Situations.Reach(situation);
    }

    /// <summary>Runs an operation that is no incident.</summary>
    public void Run(Func<Job, Task> operation) =>
        _host.Post(() => Run(operation, Draws(World.Decisions.Stream(Concern.Workload, -_host.Index), 0), null));

    /// <summary>Disposes the Clerk, which ends its operations, and goes on with one that has other options.</summary>
    public async Task ReconnectAsync(Job job)
    {
        job.Announce("dispose the Clerk, and connect again");
        Connect(job.Draw);
        await CloseAsync(job);
    }

    /// <summary>Disposes the Clerk. Otherwise its session would make the log grow for ever.</summary>
    public static async Task CloseAsync(Job job)
    {
        job.Connection.IsDisposed = true;
        await job.Clerk.DisposeAsync();
    }

    protected override void Strike()
    {
        var (incident, draw) = (World.Trace.Incident, Draws(Choose, World.Trace.Incident!.Value.Number));
        var drawn = Choose.Choose("operation", Operations.Sum(operation => operation.Weight));
        var operation = Operations.First(operation => (drawn -= operation.Weight) < 0).Run;
        if (_jobs.Count < MostJobs)
            _host.Post(() => Run(operation, draw, incident));
    }

    private RequestDraws Draws(IDecisions choose, int number) =>
        new(choose, _configuration, Store, $"{_host.Name[1..]}.{number}");

    private void Connect(RequestDraws draw)
    {
        var (election, isPatient) = (_configuration.ElectionTimeout, _configuration.Operations!.IsFaultFree);
        var calls = new CheckedCalls(World, Store, NextName);
        var consistency = draw.OneIn(2) || Operations.Count == 0
            ? ReadConsistency.ReadIndex
            : draw.Any(Enum.GetValues<ReadConsistency>());
        var options = new ClerkOptions
        {
            // Servers that have left would never answer.
            Endpoints = HasFixedMembers && draw.OneIn(4) ? [draw.Any([.. Servers])] : Servers,
            Reads = new ReadOptions
            {
                Consistency = consistency,
                Servers = consistency != ReadConsistency.Log && (HasFixedMembers || Store.IsSharded) && draw.OneIn(2)
                    ? Servers : null,
            },
            ClusterId = SimCluster.ClusterId,
            Group = Group,
            AttemptTimeout = _configuration.Workload.AttemptTimeout,
            OperationTimeout = !isPatient && Operations.Count > 0 && draw.OneIn(4)
                ? draw.Time(0, 3) + TimeSpan.FromMilliseconds(5)
                : Timeout.InfiniteTimeSpan,
            MinBackoff = TimeSpan.FromMilliseconds(draw.Any(5, 20)),
            MaxBackoff = election / draw.Any(1, 2),
            MaxPendingPerSession = draw.OneIn(8) ? 1 : _configuration.Storage.Limits.MaxPendingPerSession,
            Rpc = new() { MaxRequestsInFlight = !isPatient && draw.OneIn(8) ? 4 : 1024 },
            Time = draw.OneIn(2) ? Platform.Time : null,
            TraceEvery = draw.Any(1, 7),
            Observer = calls,
        };
        _connections.Add(new Connection(new Clerk(Platform, options), options, calls));
    }

    /// <summary>Returns no task, so that an exception that no promise allows fails the seed.</summary>
    private async void Run(Func<Job, Task> operation, RequestDraws draw, Incident? incident)
    {
        using var cancellation = new CancellationTokenSource(
            incident is not null && draw.OneIn(10)
                ? draw.Any(TimeSpan.FromMilliseconds(2), draw.Time(0, 3)) : Timeout.InfiniteTimeSpan,
            Platform.Time);
        var (job, verb) = (new Job(this, _connections[^1], draw, cancellation), "done ");
        _jobs.Add(job);
        try
        {
            World.Trace.Incident = incident;
            var running = operation(job);
            World.Trace.Incident = null;
            await running;
        }
        catch (Exception failure) when (failure switch
        {
            KvRejectedException => job.MayBeRejected,
            OperationCanceledException => cancellation.IsCancellationRequested,
            ObjectDisposedException => job.Connection.IsDisposed,
            _ => failure is ClerkUnavailableException or ClerkOutcomeUnknownException,
        })
        {
            (verb, job.Outcome) = (failure is ClerkOutcomeUnknownException ? "lost " : "fails", $": {failure.Message}");
        }

        _jobs.RemoveAt(_jobs.FindIndex(each => ReferenceEquals(each, job)));
        if (job.Title is not null)
            World.Scheduler.Record(World.Scheduler.Current, TraceKind.Client, 0, 1, $"{verb} {job.Title}{job.Outcome}");
    }

    /// <summary>A Clerk with its options and its observer.</summary>
    internal sealed record Connection(Clerk Clerk, ClerkOptions Options, CheckedCalls Calls)
    {
        public bool IsDisposed { get; set; }
    }
}
