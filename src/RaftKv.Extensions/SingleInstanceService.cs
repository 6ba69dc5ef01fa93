using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Client;

namespace RaftKv.Extensions;

/// <summary>
/// A background service that runs on one instance of the program at a time. The other instances wait, and one of them
/// takes over when that instance stops, crashes or loses its connection to the store. While the store is down or
/// refuses the lock, for example because it is full, the service logs a warning and tries again.
/// </summary>
/// <param name="clerk">The client of the store.</param>
/// <param name="name">The name of the service's lock. All instances use the same one.</param>
/// <param name="time">How long the others wait after a crash. Default 10 s, see <see cref="Clerk.LockAsync"/>.</param>
public abstract class SingleInstanceService(Clerk clerk, string name, TimeSpan? time = null) : BackgroundService
{
    private static readonly TimeSpan _firstPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(10);

    private static readonly Action<ILogger, string, double, string, Exception?> _logRetry =
        LoggerMessage.Define<string, double, string>(
            LogLevel.Warning, default, "cannot take the lock {Name}, and tries again in {Seconds} s: {Problem}");

    private static readonly Action<ILogger, string, Exception?> _logLoss = LoggerMessage.Define<string>(
        LogLevel.Warning, default, "the lock {Name} is lost; its job has stopped, and waits for the lock again");

    private static readonly Action<ILogger, string, Exception?> _logStop = LoggerMessage.Define<string>(
        LogLevel.Information, default, "the job of the lock {Name} was told to stop, and has ended with an exception");

    private ILogger _log = NullLogger.Instance;

    /// <summary>
    /// The work. When it returns, this instance is done, and another one begins. An exception is treated as in every
    /// <see cref="BackgroundService"/>: by default, it stops the program. After the work was told to stop, an
    /// exception is only logged.
    /// </summary>
    /// <param name="held">The lock. Pass its token to the systems that must not hear from two instances.</param>
    /// <param name="stoppingToken">
    /// Canceled when the program stops or the lock is lost. Then stop soon: another instance may begin when a fifth of
    /// the lock's time has passed.
    /// </param>
    protected abstract Task ExecuteAsync(ClerkLock held, CancellationToken stoppingToken);

    /// <inheritdoc/>
    protected sealed override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            // The host may have disposed the factory when the job ends.
            _log = clerk.Platform.Logging.CreateLogger<SingleInstanceService>();
            while (!stoppingToken.IsCancellationRequested)
            {
                await using var held = await LockAsync(stoppingToken);
                if (await TryFinishAsync(held, stoppingToken))
                    return;
            }
        }
        catch (Exception end) when (stoppingToken.IsCancellationRequested)
        {
            // Each library has its own exception for a canceled call, so the type says nothing.
            if (end is not OperationCanceledException)
                _logStop(_log, name, end);
        }
    }

    /// <returns><see langword="false"/> if the lock was lost.</returns>
    private async Task<bool> TryFinishAsync(ClerkLock held, CancellationToken stoppingToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, held.Lost);
        Exception? failure = null;
        try
        {
            await ExecuteAsync(held, stop.Token);
            if (held.IsHeld || stoppingToken.IsCancellationRequested)
                return true;
        }
        catch (Exception end) when (!held.IsHeld && !stoppingToken.IsCancellationRequested)
        {
            failure = end is OperationCanceledException ? null : end;
        }

        _logLoss(_log, name, failure);
        return false;
    }

    private async Task<ClerkLock> LockAsync(CancellationToken stoppingToken)
    {
        var pause = _firstPause;
        while (true)
        {
            try
            {
                return await clerk.LockAsync(name, time, stoppingToken);
            }
            catch (ClerkException failure)
            {
                _logRetry(_log, name, pause.TotalSeconds, failure.Message, null);
            }

            await Task.Delay(pause, clerk.Time, stoppingToken);
            pause = pause < _longestPause / 2 ? pause * 2 : _longestPause;
        }
    }
}
