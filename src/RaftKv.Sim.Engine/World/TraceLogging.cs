using Microsoft.Extensions.Logging;

namespace RaftKv.Sim.World;

/// <summary>Adds the log messages of nodes to the trace.</summary>
internal sealed class TraceLogging(Scheduler scheduler) : ILoggerFactory, ILogger
{
    /// <summary>Occurs for each message that an operator sees by default.</summary>
    public event Action<LoggedLine>? Logged;

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException("The trace is the provider.");

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (logLevel >= LogLevel.Information)
            Logged?.Invoke(new LoggedLine(logLevel, eventId.Name, state));

        scheduler.Record(
            scheduler.Current, TraceKind.Node, eventId.Id, (int)logLevel,
            $"{Text(formatter(state, exception), exception)}");
    }

    public void Dispose()
    {
    }

    private static string Text(string message, Exception? exception) =>
        exception is null || message.EndsWith(exception.Message, StringComparison.Ordinal)
            ? message : $"{message}: {exception.Message}";
}
