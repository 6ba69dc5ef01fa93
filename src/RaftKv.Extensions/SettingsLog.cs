using Microsoft.Extensions.Logging;

namespace RaftKv.Extensions;

/// <summary>The log of all prefixes of one configuration.</summary>
internal sealed partial class SettingsLog
{
    /// <summary>The logger; <see langword="null"/>: the standard error, because a host has no logger yet.</summary>
    public ILogger? Logger { get; set; }

    /// <summary>Reports that the start waits for optional settings, or goes on without them.</summary>
    public void Wait(string line) => Write(LogWait, line);

    /// <summary>Reports a failure of reloading, or its end.</summary>
    public void Reload(string line) => Write(LogReload, line);

    [LoggerMessage(1, LogLevel.Warning, "{Wait}", EventName = "OptionalSettings")]
    private static partial void LogWait(ILogger logger, string wait);

    [LoggerMessage(2, LogLevel.Warning, "{Reload}", EventName = "SettingsReload")]
    private static partial void LogReload(ILogger logger, string reload);

    private void Write(Action<ILogger, string> log, string line)
    {
        if (Logger is { } logger)
            log(logger, line);
        else
            Console.Error.WriteLine($"RaftKv: {line}");
    }
}
