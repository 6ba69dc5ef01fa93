using Microsoft.Extensions.Logging;

namespace RaftKv.Hosting.Nodes;

/// <summary>
/// Tells the operator which election timeout a store needs, once a garbage collection has outlasted the present one.
/// The pause depends on the number of keys and on the machine, so it is measured.
/// </summary>
/// <param name="electionTimeout">The present election timeout.</param>
/// <param name="log">The node's log.</param>
internal sealed partial class CollectionPauses(TimeSpan electionTimeout, ILogger log)
{
    /// <summary>The next pause may be longer, and the leader's last heartbeat is older than its beginning.</summary>
    private const int Margin = 2;
    private const int StepMs = 100;

    private TimeSpan _advised;

    /// <summary>Looks at the last full collection that has stopped all threads.</summary>
    public void Check() => Note(GC.GetGCMemoryInfo(GCKind.FullBlocking).PauseDurations[0]);

    /// <summary>Logs a pause, unless the timeout or an earlier advice covers it.</summary>
    public void Note(TimeSpan pause)
    {
        if (pause < electionTimeout || pause < _advised)
            return;
        var advisedMs = StepMs * (long)Math.Ceiling(Margin * pause.TotalMilliseconds / StepMs);
        _advised = TimeSpan.FromMilliseconds(advisedMs);
        LogLongPause(log, (long)pause.TotalMilliseconds, (long)electionTimeout.TotalMilliseconds, advisedMs);
    }

    [LoggerMessage(
        LogLevel.Warning,
        "a full garbage collection has paused this node for {Pause} ms, and the election timeout is {Timeout} ms. "
        + "Such a pause costs a leader its term. Give all members an election timeout of at least {Advised} ms, or "
        + "more memory")]
    private static partial void LogLongPause(ILogger logger, long pause, long timeout, long advised);
}
