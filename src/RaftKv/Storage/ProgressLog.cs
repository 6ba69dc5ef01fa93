using Microsoft.Extensions.Logging;

namespace RaftKv.Storage;

/// <summary>Logs every few seconds how far a node is with loading its data. Short work logs nothing.</summary>
internal sealed partial class ProgressLog(ILogger logger, TimeProvider time)
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(3);

    private long? _reportedAt;
    private long _silentSince;

    /// <summary>Notes a step of some work. Report 0 at its beginning.</summary>
    /// <param name="work">What the node does, such as "reading the log".</param>
    /// <param name="done">The part that is done.</param>
    /// <param name="total">The whole, in the same unit.</param>
    public void Report(string work, long done, long total)
    {
        var now = time.GetTimestamp();
        // Many short works in a row, such as the snapshots of shards, count as one.
        if (_reportedAt is not { } last || (done == 0 && time.GetElapsedTime(last, now) >= _interval))
            _silentSince = now;
        _reportedAt = now;
        if (time.GetElapsedTime(_silentSince, now) < _interval)
            return;
        _silentSince = now;
        var percent = 100 * done / total;
        LogProgress(logger, work, percent);
    }

    [LoggerMessage(LogLevel.Information, "{Work}: {Percent} %", EventName = "Loading")]
    private static partial void LogProgress(ILogger logger, string work, long percent);
}
