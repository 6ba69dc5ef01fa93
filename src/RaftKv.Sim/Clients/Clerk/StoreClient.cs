using System.Diagnostics;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>A host with a Clerk. It begins operations at random times, so they overlap.</summary>
internal sealed class StoreClient : RepeatingFaults
{
    /// <summary>Without a limit, an outage would pile up operations that only retry.</summary>
    private const int MostJobs = 8;

    private readonly SimCluster _cluster;
    private readonly SeedConfiguration _configuration;
    private readonly SimNode _host;
    private readonly int _number;
    private readonly List<Job> _jobs = [];
    private readonly List<Connection> _connections = [];
    private int _names;

    /// <param name="world">The world.</param>
    /// <param name="cluster">The servers.</param>
    /// <param name="configuration">The settings of the seed.</param>
    /// <param name="name">The name of the host.</param>
    /// <param name="number">The number of the client.</param>
    public StoreClient(SimWorld world, SimCluster cluster, SeedConfiguration configuration, string name, int number)
        : base(world, IntervalOf(configuration), Lanes.Cluster.OfClient(number))
    {
        _cluster = cluster;
        _configuration = configuration;
        _number = number;
        var choose = world.Decisions.Stream(Lanes.Cluster.OfClient(number, 1));
        _host = world.AddNode(name, _ => Connect(Draws(choose, 0)));
    }

    /// <summary>The operations and the checks of the store. A restore or a recovery replaces them.</summary>
    public required OperationMix Mix { get; set; }

    /// <summary>Whether the client runs only what it is told, and never gives up.</summary>
    public bool IsAuditor { get; init; }

    public GroupId Group => Mix.Group;

    public new SimWorld World => base.World;

    public SimNode Host => _host;

    public NodePlatform Platform => _host.Platform!;

    /// <summary>The calls of each Clerk that the client has had.</summary>
    public IEnumerable<CheckedCalls> Calls => _connections.Select(connection => connection.Calls);

    public bool IsClosed => _jobs.Count == 0 && _connections is [.., { IsDisposed: true }];

    public IEnumerable<string> Waiting =>
        _jobs.Select(job => job.Title).OfType<string>().Concat(Calls.SelectMany(calls => calls.Waiting));

    /// <summary>The servers that the store has, or has had.</summary>
    public IReadOnlyList<string> Servers =>
        Group == GroupId.First ? _cluster.Addresses : [.. _cluster.Addresses.Take(_configuration.Nodes)];

    /// <summary>Whether the client reaches the servers only through a <see cref="BalancedNetwork"/>.</summary>
    private bool IsBalanced =>
        _number == 1 && _configuration.Operations is { HasLoadBalancer: true } && _configuration.HasFixedMembers();

    public override void Start()
    {
        _host.Start();
        if (!IsAuditor)
            base.Start();
    }

    public string NextName() => $"{_host.Name}.{++_names}";

    public void Reach(bool isReached, Situation situation)
    {
        if (isReached)
            _cluster.Situations.Reach(situation);
    }

    /// <summary>Runs an operation that is no incident.</summary>
    public void Run(Func<Job, Task> operation) =>
        _host.Post(() => Run(operation, World.Decisions.Stream(Lanes.Cluster.Errands[_host.Index]), null));

    /// <summary>Runs an operation as a part of the present incident.</summary>
    public void RunInIncident(Func<Job, Task> operation, IDecisions choose)
    {
        var incident = World.Trace.Incident;
        _host.Post(() => Run(operation, choose, incident, isOfFault: true));
    }

    /// <summary>Disposes the Clerk, which ends its operations, and goes on with one that has other options.</summary>
    public async Task ReconnectAsync(Job job)
    {
        job.Announce("dispose the Clerk, and connect again");
        Connect(job.Draw);
        await CloseAsync(job);
    }

    /// <summary>Gives the Clerk the new addresses if all its endpoints have left, as an operator would.</summary>
    public void ReplaceRemovedEndpoints()
    {
        if (Group != GroupId.First || _configuration.HasFixedMembers() || _connections is not [.., var connection])
            return;
        var members = _cluster.Current.Groups[0].Members?.Members.Select(member => member.Address);
        if (members?.Intersect(connection.Options.Endpoints).Any() == false)
            _host.Post(() => connection.Clerk.TryServers(Servers));
    }

    /// <summary>Creates a further Clerk for one operation, which must close it.</summary>
    public Connection ConnectTo(string server, TimeSpan timeout)
    {
        var calls = new CheckedCalls(World, () => Mix.Store, NextName);
        var options = _connections[^1].Options with
        {
            Endpoints = [server],
            Reads = ReadOptions.Default,
            OperationTimeout = timeout,
            Observer = calls,
            Sending = calls.Sending,
        };
        var connection = new Connection(NewClerk(Platform, options), options, calls);
        _connections.Insert(0, connection);
        return connection;
    }

    /// <summary>Cancels the operations that the client has drawn.</summary>
    public void CancelJobs() =>
        _host.Post(() => _jobs.FindAll(job => job.IsDrawn).ForEach(job =>
        {
            // The end of one operation may end another.
            if (_jobs.Contains(job))
                job.Cancellation.Cancel();
        }));

    public void CloseIfIdle()
    {
        if (_jobs.Count == 0 && !IsClosed)
            Run(CloseAsync);
    }

    /// <summary>Disposes the Clerk. Otherwise its session would make the log grow for ever.</summary>
    public static async Task CloseAsync(Job job)
    {
        job.Connection.IsDisposed = true;
        await job.Clerk.DisposeAsync();
    }

    protected override void Strike()
    {
        var incident = World.Trace.Incident;
        var choose = Choose;
        var mostJobs = _configuration.Operations is null ? _configuration.Workload.CallersPerClerk : MostJobs;
        if (_jobs.Count < mostJobs && !_cluster.DoClientsPause)
            _host.Post(() => Run(DrawOperation(choose), choose, incident));
    }

    private Func<Job, Task> DrawOperation(IDecisions choose) =>
        IsBalanced ? Mix.DrawForLeader(choose) : Mix.Draw(choose, _host.Name);

    private static TimeSpan IntervalOf(SeedConfiguration configuration) => configuration.Operations?.Interval
        ?? configuration.Workload.ThinkTime / configuration.Workload.CallersPerClerk;

    /// <summary>The map of a Clerk may have a single node, and be older than the cluster's.</summary>
    private bool MayKnowOnlyMisnamedNode(Job job) => job.Store.IsSharded
        && _cluster.Machines.Any(machine => machine.Refused is not null || machine.RefusedAt >= job.Began);

    /// <summary>A Clerk goes by each server's last answer, so the founders may refuse it one after another.</summary>
    private bool WereAllMisnamed(Job job) =>
        _cluster.Machines.Take(_configuration.Nodes).All(machine => machine.MisnamedUntil >= job.Began);

    /// <summary>A fault may have the number of one of this client's operations, but values must be unique.</summary>
    private RequestDraws Draws(IDecisions choose, int incident, bool isOfFault = false) =>
        new(choose, _configuration, Mix.Store, $"{_number}{(isOfFault ? '-' : '.')}{incident}");

    private void Connect(RequestDraws draw)
    {
        var history = Mix.Store.History;
        var calls = new CheckedCalls(World, () => Mix.Store, history is null ? NextName : null);
        var options = new ClerkOptions
        {
            Endpoints = Servers,
            ClusterId = SimCluster.ClusterId,
            Group = Group,
            // An operator's mix has requests with the limits of etcd.
            IsEtcdApi = _configuration.Operator is not null,
            AttemptTimeout = _configuration.Workload.AttemptTimeout,
            OperationTimeout = Timeout.InfiniteTimeSpan,
            MaxPendingPerSession = _configuration.Storage.Limits.MaxPendingPerSession,
            Observer = history is null ? calls : history.ObserverOf(_number, calls),
            Sending = calls.Sending,
        };
        if (!IsAuditor)
            options = _configuration.Operations is null ? WithTimeout(options) : WithAnyOptions(options, draw);
        // A watch beyond the Clerk's limit is late by design, so a seed with deadlines keeps the real limit.
        var sizes = _configuration.Operations is { IsFaultFree: true }
            ? _configuration.Sizes with { PollChannels = Sizes.Default.PollChannels }
            : _configuration.Sizes;
        options = options with { Rpc = options.Rpc with { Sizes = sizes } };
        var platform = Platform;
        if (_configuration.ClusterFaults.SilentProxyEvery > TimeSpan.Zero)
            platform = platform with { Network = _cluster.Proxies.Before(platform.Network) };
        if (IsBalanced)
        {
            platform = platform with { Network = new BalancedNetwork(platform.Network, Servers) };
            options = options with { Endpoints = [BalancedNetwork.Address], Reads = ReadOptions.Default };
        }

        _connections.Add(new Connection(NewClerk(platform, options), options, calls));
    }

    private Clerk NewClerk(NodePlatform platform, ClerkOptions options)
    {
        var pace = new RetryPace(World, options, platform.Time, groups: 1 + _configuration.Shards);
        return new Clerk(platform, options with { Observer = pace });
    }

    private ClerkOptions WithTimeout(ClerkOptions options) => _configuration.Workload.OperationTimeout > TimeSpan.Zero
        ? options with { OperationTimeout = _configuration.Workload.OperationTimeout }
        : options;

    private ClerkOptions WithAnyOptions(ClerkOptions options, RequestDraws draw)
    {
        // Servers that have left would never answer.
        var hasFixedMembers = _configuration.HasFixedMembers();
        var isPatient = _configuration.Operations!.IsFaultFree;
        var consistency = draw.OneIn(2) ? ReadConsistency.ReadIndex : draw.Any(Enum.GetValues<ReadConsistency>());
        var isCrowded = _configuration.Operations.HasCrowdedClerks;
        // With few requests in flight, waiters enter one at a time, and no fault can let one overtake another.
        var tightOneIn = isCrowded ? 3 : 8;
        return options with
        {
            Endpoints = hasFixedMembers && !Mix.Store.IsSharded && draw.OneIn(4) ? [draw.Any([.. Servers])] : Servers,
            Reads = new ReadOptions
            {
                Consistency = consistency,
                Servers = consistency != ReadConsistency.Log && hasFixedMembers && draw.OneIn(2) ? Servers : null,
            },
            OperationTimeout = !isPatient && draw.OneIn(4)
                ? draw.Time(0, 3) + TimeSpan.FromMilliseconds(5)
                : Timeout.InfiniteTimeSpan,
            MinBackoff = TimeSpan.FromMilliseconds(draw.Any(5, 20)),
            MaxBackoff = _configuration.ElectionTimeout / draw.Any(1, 2),
            MaxPendingPerSession = draw.OneIn(8) ? 1 : _configuration.Storage.Limits.MaxPendingPerSession,
            Rpc = new() { MaxRequestsInFlight = (isPatient ? isCrowded : draw.OneIn(tightOneIn)) ? 4 : 1024 },
            Time = draw.OneIn(2) ? Platform.Time : null,
            TraceEvery = draw.Any(1, 7),
        };
    }

    /// <summary>Returns no task, so that an exception that no promise allows fails the seed.</summary>
    private async void Run(Func<Job, Task> operation, IDecisions choose, Incident? incident, bool isOfFault = false)
    {
        var draw = Draws(choose, incident?.Number ?? 0, isOfFault);
        using var cancellation = new CancellationTokenSource(
            incident is not null && draw.OneIn(10)
                ? draw.Any(TimeSpan.FromMilliseconds(2), draw.Time(0, 3)) : Timeout.InfiniteTimeSpan,
            Platform.Time);
        var (job, verb) = (new Job(this, _connections[^1], draw, cancellation), "done ");
        job.Incident = incident;
        _jobs.Add(job);
        using var caller = BeginSpan(job);
        try
        {
            World.Trace.Incident = incident;
            var running = operation(job);
            World.Trace.Incident = null;
            await running;
        }
        catch (Exception failure) when (failure switch
        {
            KvRejectedException => job.MayBeRejected || job.Store.Oracle.IsRetired,
            OperationCanceledException => cancellation.IsCancellationRequested,
            ClerkRefusedException when DiskSize.IsRefusal(failure) =>
                _cluster.Machines.Any(machine => machine.Size.Explains(failure)),
            ClerkRefusedException when _configuration.Directories is { LosesClusterName: true } =>
                job.AsksOneServer || WereAllMisnamed(job),
            // The operator may start a node with a wrong name.
            ClerkRefusedException => _configuration.Operator is not null
                && (job.AsksOneServer || _cluster.Current.Nodes.Count == 1 || MayKnowOnlyMisnamedNode(job)),
            ObjectDisposedException => job.Connection.IsDisposed,
            _ => failure is ClerkUnavailableException or ClerkOutcomeUnknownException,
        })
        {
            (verb, job.Outcome) = (failure is ClerkOutcomeUnknownException ? "lost " : "fails", $": {failure.Message}");
        }

        _jobs.RemoveAt(_jobs.FindIndex(each => ReferenceEquals(each, job)));
        if (IsClosed && Calls.SelectMany(calls => calls.Open).FirstOrDefault() is { } open)
            World.Fail("an observer learns of each end", $"{open} has ended, but the Clerk's observer was not told");
        if (job.Title is not null)
            World.Scheduler.Record(World.Scheduler.Current, TraceKind.Client, 0, 1, $"{verb} {job.Title}{job.Outcome}");
    }

    /// <summary>Every other span ends early, because work may outlive the request that has begun it.</summary>
    private static Activity? BeginSpan(Job job)
    {
        if (job is not { Incident: { } incident, Connection.Options.TraceEvery: 1 })
            return null;
        var span = SpanCheck.BeginCaller();
        // In a context of its own, so that the span stays the current one here.
        if (span is not null && incident.Number % 2 == 0)
            ExecutionContext.Run(ExecutionContext.Capture()!, _ => span.Stop(), null);
        return span;
    }

    /// <summary>A Clerk with its options and its observer.</summary>
    internal sealed record Connection(Clerk Clerk, ClerkOptions Options, CheckedCalls Calls)
    {
        public bool IsDisposed { get; set; }
    }
}
