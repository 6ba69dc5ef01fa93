using System.Text;
using Serilog;
using Serilog.Core;
using Serilog.Events;
using Serilog.Formatting;
using Serilog.Sinks.File;

namespace RaftKv.Node.Startup;

/// <summary>
/// A daily log file that another program may truncate, as logrotate's <c>copytruncate</c> does. .NET writes at the
/// offset that it remembers, which would leave a hole of zeros.
/// </summary>
internal sealed class LogFile : FileLifecycleHooks, ILogEventSink, IDisposable
{
    private readonly Lock _gate = new();
    private readonly Logger _file;
    private Action? _followTruncation;

    public LogFile(string path, ITextFormatter formatter, long maxBytes, int filesKept) =>
        _file = new LoggerConfiguration().MinimumLevel.Verbose().WriteTo.File(
            formatter,
            path,
            rollingInterval: RollingInterval.Day,
            rollOnFileSizeLimit: true,
            fileSizeLimitBytes: maxBytes,
            retainedFileCountLimit: filesKept,
            hooks: this).CreateLogger();

    /// <inheritdoc/>
    public override Stream OnFileOpened(Stream underlyingStream, Encoding encoding)
    {
        _followTruncation = () => FollowTruncation(underlyingStream);
        return underlyingStream;
    }

    /// <inheritdoc/>
    public void Emit(LogEvent logEvent)
    {
        lock (_gate)
        {
            _followTruncation?.Invoke();
            _file.Write(logEvent);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();

    private static void FollowTruncation(Stream file)
    {
        try
        {
            // This moves the offset back, and also Serilog's count of the bytes until the next file.
            if (file.Length < file.Position)
                file.SetLength(file.Length);
        }
        catch (Exception failure) when (failure is IOException or ObjectDisposedException)
        {
            // The write that follows opens the next file, or reports the failure.
        }
    }
}
