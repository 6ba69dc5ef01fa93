using System.Diagnostics.Metrics;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Hosting.Disk;
using RaftKv.Hosting.Nodes;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Extensions;

/// <summary>Runs the server of a replicated class in a .NET host. It starts and stops like any node.</summary>
internal sealed partial class ClassHost(
    ClassHostOptions options, KvServerOptions server, OwnCluster cluster, ILoggerFactory logging,
    IHostApplicationLifetime lifetime, IMeterFactory? meters)
    : IHostedLifecycleService, IHealthCheck, IDisposable
{
    /// <summary>A stop takes up to two election time-outs, unless a command holds up the loop.</summary>
    private const int TimeoutsToStop = 10;

    private readonly string _name = server.KeyValue.Class!.Name;
    private readonly ILogger _log = logging.CreateLogger("RaftKv.Node");
    private readonly TaskCompletionSource<Exception> _fault = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private HostedNode? _host;
    private ClassThreads? _threads;
    private HealthProbe? _health;
    private KvServerMeter? _meter;
    private Meter? _ownMeter;
    private StoreNode? _node;
    private bool _waitsForCluster;

    /// <summary>The program's own client. Other clusters than that of its server refuse it.</summary>
    public Clerk Clerk { get; } = RaftKvClient.Connect(
        new ClerkOptions
        {
            ClusterId = server.ClusterId,
            Endpoints = [.. options.Members.Values],
            Tls = options.Tls(),
            Founding = () => cluster.Life.Founding,
            Incarnation = () => cluster.Life.Incarnation,
        },
        logging);

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        _host = new HostedNode(server, options.DataDirectory, options.Tls(), logging, Fail);
        _host.Certificates?.WarnIfUnfit(hasPeers: options.Members.Count > 1);
        try
        {
            await OnLoopAsync(options.Start == ClassStart.RecoverWithDataLoss ? RecoverAsync : ServeAsync)
                .WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (MissingStorageException missing) when (options.Start != ClassStart.Auto)
        {
            throw new IOException(
                $"{options.DataDirectory}: {missing.Message} To create a new cluster, set Start to Init, but never for "
                + "a cluster that has run. To join a cluster, set it to Join. With Auto, the server asks the others.",
                missing);
        }
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Stops the server after all other services. They may have used up the host's time, but a leader must still hand
    /// over, so this has its own deadline.
    /// </summary>
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        await Clerk.DisposeAsync().ConfigureAwait(false);
        if (Interlocked.Exchange(ref _node, null) is not { } node || _fault.Task.IsCompleted)
            return;
        var timeout = server.Replica.Raft.ElectionTimeout * TimeoutsToStop;
        await OnLoopAsync(_ => node.StopAsync()).WaitAsync(timeout, CancellationToken.None).ConfigureAwait(false);
    }

    public Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default) => CheckAsync(context, query: "");

    /// <summary>Runs the checks that <c>/readyz</c> of a node runs for this query.</summary>
    public async Task<HealthCheckResult> CheckAsync(HealthCheckContext context, string query)
    {
        if (_waitsForCluster && !_fault.Task.IsCompleted)
            return context.Failure($"the server of {_name} waits for the other members; see its log");
        if (_health is null || _fault.Task.IsCompleted)
            return context.Failure($"the server of {_name} does not run");
        var report = await _health.ReadyPageAsync(query).ConfigureAwait(false);
        var failures = report.Results.Where(result => result.Problem is not null).Select(result => result.Failure);
        var conflict = cluster.Conflict;
        if (!report.IsHealthy)
            return context.Failure(string.Join("; ", failures.Append(conflict).OfType<string>()));
        return conflict is null ? HealthCheckResult.Healthy() : HealthCheckResult.Degraded(conflict);
    }

    public void Dispose()
    {
        Clerk.Dispose();
        Interlocked.Exchange(ref _host, null)?.Dispose();
        _threads?.Dispose();
        _ownMeter?.Dispose();
        _meter?.Dispose();
    }

    [LoggerMessage(1, LogLevel.Information, "{Node} of cluster {Cluster} serves {Class} at {Address}")]
    private static partial void LogServing(ILogger logger, NodeId node, string cluster, string @class, string address);

    [LoggerMessage(4, LogLevel.Critical, "the server of {Class} has stopped because of a fault")]
    private static partial void LogFault(ILogger logger, string @class, Exception fault);

    [LoggerMessage(
        9, LogLevel.Warning,
        "{Class} declares no version, so an exception in a command stops every server, and nobody notices if the "
        + "servers differ. Give it [ClassVersion(1)]")]
    private static partial void LogUnversioned(ILogger logger, string @class);

    [LoggerMessage(
        10, LogLevel.Warning,
        "this server is no member of the running cluster. To add it, run `raftkv client member add {Id} {Address}`")]
    private static partial void LogNoMember(ILogger logger, int id, string address);

    [LoggerMessage(
        11, LogLevel.Warning,
        "KeepHistoryMegabytes is 0, but {Folder} still has the arguments of old commands. "
        + "Delete it if you do not need them")]
    private static partial void LogOldHistory(ILogger logger, string folder);

    private async Task ServeAsync(NodePlatform platform)
    {
        if (options.Start == ClassStart.Init)
            await FoundAsync(platform.Disk);
        var history = HistoryFolder.PathIn(options.DataDirectory);
        if (options.KeepHistoryMegabytes == 0 && Directory.Exists(history))
            LogOldHistory(_log, history);
        if (server.KeyValue.Class!.Newest.Number == 0)
            LogUnversioned(_log, _name);
        var replicated = (ReplicatedClass)server.KeyValue.Class;
        // The host's listeners ignore a meter whose scope is not the host's factory.
        _ownMeter = new Meter(new MeterOptions(replicated.Type.FullName!) { Scope = meters });
        replicated.Telemetry = (logging.CreateLogger(replicated.Type), _ownMeter);
        _threads = new ClassThreads(_name);
        var serving = new ClassServing
        {
            RunOnWorker = _threads.RunAsync,
            KeepsShadow = options.KeepShadow,
            Heap = new ProcessHeap(),
            AcceptsReplay = options.Start == ClassStart.AcceptReplay,
        };
        var served = server with { KeyValue = server.KeyValue with { ClassServing = serving } };
        var store = new StoreNodeOptions(served, options.DataDirectory, Fail) { Members = options.Founders().Members };
        if (options.Start != ClassStart.Auto)
        {
            await StartNodeAsync(store, platform);
            return;
        }

        _waitsForCluster = true;
        var hasData = NewStorage.HasData(await platform.Disk.ListAsync());
        var plan = MemberPlan.OfClass(server.Replica.Raft.Id, store.Members) with
        {
            WaitsForAll = options.WaitForAllMembers,
        };
        var starting = StartNodeAsync(store with { Plan = plan }, platform);
        // The others may start only when this program has started, so it must not wait for their answers.
        if (hasData)
            await starting;
        WaitForCluster(starting);
    }

    private async Task<StoreNode> StartNodeAsync(StoreNodeOptions store, NodePlatform platform)
    {
        var node = await _host!.StartAsync(store, platform);
        _node = node;
        cluster.Follow(node, options.Members.Values, platform, _log);
        _health = new HealthProbe(platform.Loop, TimeProvider.System) { Health = node.Server.Node.Health };
        _meter = new KvServerMeter(node.Server, scope: meters);
        LogServing(_log, node.Options.Replica.Raft.Id, server.ClusterId, _name, server.Address);
        return node;
    }

    /// <summary>Keeps the server unhealthy until the cluster would notice the loss of its data.</summary>
    private async void WaitForCluster(Task<StoreNode> starting)
    {
        try
        {
            var node = await starting;
            if (node.Server.Replica.Raft is { IsBlank: true, Id: var id })
                LogNoMember(_log, id.Value, server.Address);
            await node.Publisher!.WaitUntilKnownAsync();
            cluster.Update(node);
            _waitsForCluster = false;
        }
        catch (Exception fault)
        {
            Fail(fault);
        }
    }

    /// <summary>Refuses existing data. If the option stayed, a server that lost its disk would vote twice.</summary>
    private async Task FoundAsync(IDisk disk)
    {
        if (NewStorage.HasData(await disk.ListAsync()))
            throw new IOException($"{options.DataDirectory} has the data of a server already. Leave out Start=Init.");
        await RaftNode.FoundAsync(server.ClusterId, server.Replica.Raft.Id, options.Founders(), server.Storage, disk);
    }

    private async Task RecoverAsync(NodePlatform platform)
    {
        await new ClassRecovery(server, platform, _log).RunAsync();
        lifetime.ApplicationStarted.Register(lifetime.StopApplication);
    }

    /// <summary>Runs an action on the loop. A fault may stop the loop, and then the action never ends.</summary>
    private async Task OnLoopAsync(Func<NodePlatform, Task> action)
    {
        var running = _host!.Machine.RunAsync(async platform =>
        {
            await action(platform);
            return true;
        });
        if (await Task.WhenAny(running, _fault.Task).ConfigureAwait(false) != running)
            throw new InvalidOperationException($"The server of {_name} has stopped.", await _fault.Task);
        await running;
    }

    /// <summary>Ends the program with an error, so that a service manager starts it again.</summary>
    private void Fail(Exception fault)
    {
        if (!_fault.TrySetResult(fault))
            return;
        LogFault(_log, _name, fault);
        Environment.ExitCode = 1;
        _ = Task.Run(lifetime.StopApplication);
    }
}
