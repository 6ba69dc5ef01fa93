using Microsoft.Extensions.Logging;

namespace RaftKv.Storage;

/// <summary>
/// Retries the <see cref="DeferredDeletions"/> of a running node every second, and warns while a file stays held. Use
/// it on the loop only.
/// </summary>
internal sealed partial class DeletionRetries : IDisposable
{
    private const int RetriesPerWarning = 60;

    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private readonly NodeStorage _storage;
    private readonly ILogger _log;
    private readonly Action<IOException> _failed;
    private readonly ITimer _timer;
    private long _failedRetries;
    private bool _isRetrying;

    /// <param name="storage">The node's storage.</param>
    /// <param name="time">The node's clock.</param>
    /// <param name="log">Gets the warnings.</param>
    /// <param name="failed">Gets any other error of the disk. Then the node must stop.</param>
    public DeletionRetries(NodeStorage storage, TimeProvider time, ILogger log, Action<IOException> failed)
    {
        _storage = storage;
        _log = log;
        _failed = failed;
        _timer = time.CreateTimer(_ => Retry(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        storage.Deletions.Deferred += PlanRetry;
        PlanRetry();
    }

    public void Dispose() => _timer.Dispose();

    private void PlanRetry()
    {
        if (_isRetrying || _storage.Deletions.Waiting.Count == 0)
            return;
        _isRetrying = true;
        _timer.Change(_pause, Timeout.InfiniteTimeSpan);
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void Retry()
    {
        try
        {
            await _storage.RetryDeletionsAsync();
        }
        catch (ObjectDisposedException)
        {
            // The node has stopped. Its next start deletes the files.
            return;
        }
        catch (IOException failure)
        {
            _failed(failure);
            return;
        }

        Report(_storage.Deletions.Waiting);
        _isRetrying = false;
        PlanRetry();
    }

    private void Report(IReadOnlyList<string> waiting)
    {
        if (waiting.Count > 0)
        {
            if (_failedRetries % RetriesPerWarning == 0)
                LogHeld(_log, waiting[0], waiting.Count);
            _failedRetries++;
        }
        else if (_failedRetries > 0)
        {
            LogReleased(_log);
            _failedRetries = 0;
        }
    }

    [LoggerMessage(
        LogLevel.Warning,
        "cannot delete {File}, because another program holds it open; the node tries again. Old files: {Count}")]
    private static partial void LogHeld(ILogger logger, string file, int count);

    [LoggerMessage(LogLevel.Information, "the old files that another program held open are deleted")]
    private static partial void LogReleased(ILogger logger);
}
