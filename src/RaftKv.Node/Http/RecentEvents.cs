using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Server;

namespace RaftKv.Node.Http;

/// <summary>
/// The node's last log messages, for its status page. That page needs no login, so it gets nothing from the audit log.
/// Any thread may add and read them.
/// </summary>
internal sealed partial class RecentEvents : ILoggerProvider
{
    private const int Most = 100;
    private readonly Queue<RecentEvent> _events = new(Most);

    /// <summary>The messages, newest first.</summary>
    public IReadOnlyList<RecentEvent> All
    {
        get
        {
            lock (_events)
                return [.. _events.Reverse()];
        }
    }

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName) =>
        categoryName == AuditLog.Category ? NullLogger.Instance : new Logger(this);

    /// <inheritdoc/>
    public void Dispose()
    {
    }

    /// <summary>The subject of a peer's certificate names a user.</summary>
    [GeneratedRegex(@"(?<=peer's certificate) \(.*?\)(?= (is refused:|is no longer|has expired))")]
    private static partial Regex Subject();

    private void Add(RecentEvent happened)
    {
        lock (_events)
        {
            if (_events.Count == Most)
                _events.Dequeue();
            _events.Enqueue(happened);
        }
    }

    private sealed class Logger(RecentEvents events) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
                events.Add(new(DateTimeOffset.UtcNow, logLevel, Subject().Replace(formatter(state, exception), "")));
        }
    }
}

/// <summary>A log message.</summary>
/// <param name="Time">When it was written.</param>
/// <param name="Level">Its level.</param>
/// <param name="Text">The text.</param>
internal sealed record RecentEvent(DateTimeOffset Time, LogLevel Level, string Text);
