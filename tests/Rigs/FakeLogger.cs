using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace RaftKv.Rigs;

/// <summary>Records log messages, except those of level Debug and below.</summary>
internal sealed class FakeLogger : ILogger, ILoggerFactory
{
    private readonly ConcurrentQueue<string> _lines = [];

    public List<string> Lines => [.. _lines];

    /// <summary>The logged exceptions. A real log would contain their stack traces.</summary>
    public List<Exception> Stacks { get; } = [];

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose()
    {
    }

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        _lines.Enqueue(formatter(state, exception));
        if (exception is not null)
            Stacks.Add(exception);
    }
}
