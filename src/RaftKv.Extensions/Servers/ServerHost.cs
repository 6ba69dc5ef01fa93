using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Hosting.Nodes;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Startup;
using RaftKv.Storage;

namespace RaftKv.Extensions;

/// <summary>
/// Runs a server in a .NET host, whatever its <see cref="ServerRole"/> is. It starts and stops like any node.
/// <see cref="ServerLifecycle"/> calls its start and its stop at most once. They and the disposal may overlap.
/// </summary>
internal sealed partial class ServerHost(ServerRole role, IHostApplicationLifetime lifetime) : IHealthCheck, IDisposable
{
    /// <summary>A stop takes up to two election time-outs, unless a command holds up the loop.</summary>
    private const int TimeoutsToStop = 10;

    private const ConfigureAwaitOptions Quietly = ConfigureAwaitOptions.SuppressThrowing;

    private readonly TaskCompletionSource<Exception> _fault = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ending = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Guards the creation and the end of the node's machine. The end waits for the loop, so the loop never takes it.
    private readonly Lock _gate = new();
    private HostedNode? _host;
    private HealthProbe? _health;
    private volatile IMemberNode? _node;
    private volatile Task? _opening;
    private Task? _release;
    private bool _waitsForCluster;
    private bool _isClosed;
    private volatile bool _hasGivenUpRelease;
    private volatile bool _isDisposed;

    public ServerRole Role { get; } = role;

    /// <summary>Whether the stop or the disposal has begun.</summary>
    public bool IsEnding => _ending.Task.IsCompleted;

    private ServerHostOptions Options => Role.Options;

    private KvServerOptions Server => Role.Server;

    private TimeSpan StopTimeout => Server.Replica.Raft.ElectionTimeout * TimeoutsToStop;

    /// <exception cref="OperationCanceledException">The stop or the disposal has begun.</exception>
    public async Task StartAsync()
    {
        lock (_gate)
        {
            ThrowIfEnding();
            _host = new HostedNode(Server, Options.DataDirectory, Options.Tls(), Role.Logging, Fail);
            _host.Certificates?.WarnIfUnfit(hasPeers: Options.Members.Count > 1);
        }

        var starting = OnLoopAsync(Options.Start == ServerStart.RecoverWithDataLoss ? RecoverAsync : ServeAsync);
        await Task.WhenAny(starting, _ending.Task).ConfigureAwait(false);
        ThrowIfEnding();
        try
        {
            await starting.ConfigureAwait(false);
        }
        catch (MissingStorageException missing) when (Options.Start != ServerStart.Auto)
        {
            throw new IOException(
                $"{Options.DataDirectory}: {missing.Message} To create a new cluster, set Start to Init, but never for "
                + "a cluster that has run. To join a cluster, set it to Join. With Auto, the server asks the others.",
                missing);
        }
    }

    /// <summary>Ignores a failure, because <see cref="StopAsync"/> hands over again, and reports a fault.</summary>
    public async Task LeaveAsync(CancellationToken cancellationToken)
    {
        if (_node is not null && Role.Leave is { } leave && !_fault.Task.IsCompleted && !IsEnding)
            await OnLoopAsync(_ => leave()).WaitAsync(StopTimeout, cancellationToken).ConfigureAwait(Quietly);
    }

    /// <summary>
    /// Stops the server, and frees its port and its directory. The other services may have used up the host's time, but
    /// a leader must still hand over, so this has its own deadline.
    /// </summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        _ending.TrySetResult();
        try
        {
            try
            {
                await StopNodeAsync(cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                await WaitForReleaseAsync(cancellationToken).ConfigureAwait(false);
            }
        }
        catch when (_isDisposed)
        {
            // The disposal has overtaken this stop, and has left nothing to do.
            return;
        }

        // A call of the user's code that has not ended may hold up the loop, and its machine is released after it.
        if (Release().IsCompleted)
            Close();
    }

    public Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default) => CheckAsync(context, query: "");

    /// <summary>Runs the checks that <c>/readyz</c> of a node runs for this query.</summary>
    public async Task<HealthCheckResult> CheckAsync(HealthCheckContext context, string query)
    {
        if (_waitsForCluster && !_fault.Task.IsCompleted && !IsEnding)
            return context.Failure($"the server of {Role.Name} waits for the other members; see its log");
        if (_health is null || _fault.Task.IsCompleted || IsEnding)
            return context.Failure($"the server of {Role.Name} does not run");
        var report = await _health.ReadyPageAsync(query).ConfigureAwait(false);
        var failures = report.Results.Where(result => result.Problem is not null).Select(result => result.Failure);
        var conflict = Role.Cluster.Conflict;
        if (!report.IsHealthy)
            return context.Failure(string.Join("; ", failures.Append(conflict).OfType<string>()));
        if (Role.Missing is { } missing)
            return context.Failure(missing);
        // A readiness probe lets a problem of all servers pass. The general check still tells of it.
        string?[] warnings = query.Length == 0 ? [.. report.SharedProblems, _health.LackOfSpace] : [];
        var warning = string.Join("; ", warnings.Append(conflict).OfType<string>());
        return warning.Length == 0 ? HealthCheckResult.Healthy() : HealthCheckResult.Degraded(warning);
    }

    public void Dispose()
    {
        _ending.TrySetResult();
        lock (_gate)
        {
            if (_isDisposed)
                return;
            _isDisposed = true;
            // A host disposes its services without a stop if another service fails to start.
            if (!_hasGivenUpRelease)
                Task.WaitAny([Release()], StopTimeout);
            Close();
            Role.Dispose();
        }
    }

    [LoggerMessage(1, LogLevel.Information, "{Node} of cluster {Cluster} serves {Class} at {Address}")]
    private static partial void LogServing(ILogger logger, NodeId node, string cluster, string @class, string address);

    [LoggerMessage(4, LogLevel.Critical, "the server of {Class} has stopped because of a fault")]
    private static partial void LogFault(ILogger logger, string @class, Exception fault);

    [LoggerMessage(
        10, LogLevel.Warning,
        "this server is no member of the running cluster. To add it, run `raftkv client member add {Id} {Address}`"
        + "{Groups}")]
    private static partial void LogNoMember(ILogger logger, int id, string address, string groups);

    [LoggerMessage(
        LogLevel.Warning, "{Name} is not disposed, because one of its calls ignores its token and has not ended",
        EventName = "NotDisposed")]
    private static partial void LogNotDisposed(ILogger logger, string name);

    private async Task ServeAsync(NodePlatform platform)
    {
        var members = Options.Founders().Members;
        var plan = Options.Start == ServerStart.Auto
            ? MemberPlan.OfClass(Server.Replica.Raft.Id, members) with { WaitsForAll = Options.WaitForAllMembers }
            : null;
        var node = Role.Complete(NodeOptions() with { Members = members, Plan = plan }, platform);
        if (Options.Start == ServerStart.Init)
            await FoundAsync(node, platform.Disk);
        if (plan is null)
        {
            await StartNodeAsync(node, platform);
            await OpenAsync(platform);
            return;
        }

        _waitsForCluster = true;
        var hasData = NewStorage.HasData(await platform.Disk.ListAsync());
        var starting = StartNodeAsync(node, platform);
        // The others may start only when this program has started, so it must not wait for their answers.
        if (hasData)
            await starting;
        WaitForCluster(starting, platform);
    }

    private StoreNodeOptions NodeOptions() => new(Server, Options.DataDirectory, Fail)
    {
        IsHosted = true,
        Runtime = Role.RunsUserCode ? Options.Runtime() : null,
    };

    private async Task<IMemberNode> StartNodeAsync(StoreNodeOptions options, NodePlatform platform)
    {
        var node = await Role.StartAsync(_host!, options, platform);
        _node = node;
        Role.Cluster.Follow(node, Options.Members.Values, platform, Role.Log);
        _health = new HealthProbe(platform.Loop, TimeProvider.System) { Health = node.Node.Health };
        LogServing(Role.Log, node.Options.Replica.Raft.Id, Server.ClusterId, Role.Name, Server.Address);
        return node;
    }

    private Task OpenAsync(NodePlatform platform) =>
        _opening = IsEnding ? Task.CompletedTask : Role.OpenAsync(_host!, platform);

    /// <summary>Keeps the server unhealthy until the cluster would notice the loss of its data.</summary>
    private async void WaitForCluster(Task<IMemberNode> starting, NodePlatform platform)
    {
        try
        {
            var node = await starting;
            var groups = node.Node.GroupCount > 1 && node is not StoreNode ? ", and again with each --group" : "";
            if (node.First.Raft is { IsBlank: true, Id: var id })
                LogNoMember(Role.Log, id.Value, Server.Address, groups);
            if (await node.Publisher!.WaitUntilKnownAsync())
                await OpenAsync(platform);
            Role.Cluster.Update(node);
            _waitsForCluster = false;
        }
        catch (Exception fault)
        {
            // A stop makes the start fail.
            if (!IsEnding)
                Fail(fault);
        }
    }

    /// <summary>Refuses existing data. If the option stayed, a server that lost its disk would vote twice.</summary>
    private async Task FoundAsync(StoreNodeOptions node, IDisk disk)
    {
        if (NewStorage.HasData(await disk.ListAsync()))
            throw new IOException($"{Options.DataDirectory} has the data of a server already. Leave out Start=Init.");
        await node.FoundAsync(Server.Replica.Raft.Id, Options.Founders(), disk);
    }

    private async Task RecoverAsync(NodePlatform platform)
    {
        await RuntimeGuard.OpenAsync(NodeOptions(), platform.Disk, Role.Log);
        var server = await ServerRecovery.WithStoredIdAsync(Server, platform.Disk);
        await Role.RecoverAsync(new ServerRecovery(server, platform, Role.Log), platform);
        lifetime.ApplicationStarted.Register(lifetime.StopApplication);
    }

    private async Task StopNodeAsync(CancellationToken cancellationToken)
    {
        // A port that is still opening would stay open.
        if (_opening is { } opening)
            await opening.WaitAsync(StopTimeout, CancellationToken.None).ConfigureAwait(Quietly);
        await Role.CloseAsync(hasFailed: _fault.Task.IsCompleted).ConfigureAwait(false);
        if (_node is not { } node || _fault.Task.IsCompleted)
            return;
        var stopping = OnLoopAsync(_ => node.StopAsync());
        // A large state takes its time, for which the host's ShutdownTimeout is the limit.
        if (Options.SnapshotAtStop)
            await stopping.WaitAsync(cancellationToken).ConfigureAwait(Quietly);
        await stopping.WaitAsync(StopTimeout, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>Waits for a call of the user's code while the host has time left, and at least for a timeout.</summary>
    private async Task WaitForReleaseAsync(CancellationToken cancellationToken)
    {
        var release = Release();
        await release.WaitAsync(StopTimeout, CancellationToken.None).ConfigureAwait(Quietly);
        await release.WaitAsync(cancellationToken).ConfigureAwait(Quietly);
        _hasGivenUpRelease = !release.IsCompleted;
        if (_hasGivenUpRelease)
            LogNotDisposed(Role.Log, Role.Name);
        else
            await release.ConfigureAwait(false);
    }

    /// <summary>Begins to dispose the user's objects, unless that has begun.</summary>
    private Task Release()
    {
        lock (_gate)
        {
            if (!Role.NeedsRelease || _host is not { Machine: { Platform.Loop.IsStopped: false } machine })
                return _release ??= Task.CompletedTask;
            return _release ??= machine.RunAsync(async platform =>
            {
                await Role.ReleaseAsync(platform);
                return true;
            });
        }
    }

    /// <summary>Ends the clients and the loop, and unlocks the directory.</summary>
    private void Close()
    {
        lock (_gate)
        {
            if (_isClosed)
                return;
            _isClosed = true;
            Role.DisposeClients();
            _host?.Dispose();
            Role.Temporary?.Dispose();
        }
    }

    private void ThrowIfEnding()
    {
        if (IsEnding)
            throw new OperationCanceledException($"The server of {Role.Name} was stopped before it had started.");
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
            throw new InvalidOperationException($"The server of {Role.Name} has stopped.", await _fault.Task);
        await running;
    }

    /// <summary>Ends the program with an error, so that a service manager starts it again.</summary>
    private void Fail(Exception fault)
    {
        if (!_fault.TrySetResult(fault))
            return;
        LogFault(Role.Log, Role.Name, fault);
        Environment.ExitCode = 1;
        // The host stops this server only after its web server, which waits for these callers.
        Role.EndWaits();
        _ = Task.Run(lifetime.StopApplication);
    }
}
