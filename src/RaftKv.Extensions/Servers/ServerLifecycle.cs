using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace RaftKv.Extensions;

/// <summary>
/// Decides when a <see cref="ServerHost"/> starts and stops. It does each once, however often and in whichever order
/// the host calls. <c>WebApplicationFactory</c>, for example, stops a host twice at the same time.
/// </summary>
internal sealed partial class ServerLifecycle : IHostedLifecycleService
{
    private readonly ServerHost _server;
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _turn = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _allStopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task? _start;
    private Task? _stop;
    private int _runningStops;

    /// <summary>The host creates its services when it starts, so from now on the server may start.</summary>
    public ServerLifecycle(ServerHost server)
    {
        _server = server;
        StartIfNeededEarly();
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        _turn.TrySetResult();
        try
        {
            await StartOnce().WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            // A host does not stop the services of a start that has failed or was cancelled.
            await StopOnce(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _runningStops);
        return _server.LeaveAsync(cancellationToken);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Stops the server after all other services. One of them may still be busy in another stop of the host, although
    /// it has returned at once from this one.
    /// </summary>
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        if (Interlocked.Decrement(ref _runningStops) <= 0)
            _allStopped.TrySetResult();
        await _allStopped.Task.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await StopOnce(cancellationToken).ConfigureAwait(false);
    }

    [LoggerMessage(LogLevel.Critical, "the server of {Name} cannot start", EventName = "EarlyStartFailed")]
    private static partial void LogEarlyFailure(ILogger logger, string name, Exception failure);

    /// <summary>
    /// Starts the server before its turn if an earlier service waits for it. Otherwise it keeps its turn, because an
    /// earlier service may prepare it, for example by restoring its directory.
    /// </summary>
    private async void StartIfNeededEarly()
    {
        if (await Task.WhenAny(_turn.Task, _server.Role.Needed).ConfigureAwait(false) == _turn.Task)
            return;
        try
        {
            await StartOnce().ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            if (_turn.Task.IsCompleted || _server.IsEnding)
                return;
            // The waiting service fails first, so the host may never ask for the cause. The stop ends that wait.
            LogEarlyFailure(_server.Role.Log, _server.Role.Name, failure);
            await StopOnce(CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task StartOnce()
    {
        lock (_gate)
            return _start ??= _server.StartAsync();
    }

    private Task StopOnce(CancellationToken cancellationToken)
    {
        lock (_gate)
            return _stop ??= _server.StopAsync(cancellationToken);
    }
}
