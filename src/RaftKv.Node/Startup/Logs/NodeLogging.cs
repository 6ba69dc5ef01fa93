using System.Globalization;
using Microsoft.Extensions.Logging;
using RaftKv.Hosting.Disk;
using RaftKv.Node.Commands;
using Serilog;
using Serilog.Core;
using Serilog.Debugging;
using Serilog.Events;
using Serilog.Extensions.Logging;
using Serilog.Formatting;
using Serilog.Formatting.Display;

namespace RaftKv.Node.Startup;

/// <summary>Creates a node's log: short lines on the console and full lines in rolling files.</summary>
internal static class NodeLogging
{
    private const string ConsoleLine = "{Timestamp:HH:mm:ss.fff} {Level:u3} {Message:lj}{NewLine}{Exception}";

    private const string FileLine =
        "{Timestamp:yyyy-MM-dd HH:mm:ss.fff zzz} {Level:u3} {SourceContext}: {Message:lj}{NewLine}{Exception}";

    /// <summary>Far less than an election timeout, and far more than a write to the system's cache takes.</summary>
    private static readonly TimeSpan _patienceForFiles = TimeSpan.FromMilliseconds(40);

    private static readonly string[] _consoles =
    [
        "default", "stdout", "stderr", "systemd/journal", "/dev/stdout", "/dev/stderr", "/dev/fd/1", "/dev/fd/2",
        "/proc/self/fd/1", "/proc/self/fd/2",
    ];

    /// <summary>Opens the log. Disposing it writes buffered messages.</summary>
    /// <param name="options">Where to write, and how much.</param>
    /// <param name="another">Receives the messages, too.</param>
    /// <param name="outputs">etcd's <c>--log-outputs</c>: files, or names of the console. Default: the console.</param>
    /// <param name="createsFolders">Whether the folders of those files are created if they are missing.</param>
    /// <exception cref="IOException">The log directory or a file is not writable.</exception>
    public static ILoggerFactory Create(
        NodeOptions options, ILoggerProvider another, IReadOnlyList<string>? outputs = null,
        bool createsFolders = false)
    {
        outputs ??= ["default"];
        var configuration = new LoggerConfiguration().MinimumLevel.Is(LevelConvert.ToSerilogLevel(options.LogLevel));
        if (options.LogFormat == LogFormat.Text)
            configuration.Enrich.With(new Escaping());
        ITextFormatter formatter = options.LogFormat == LogFormat.Json
            ? new JsonLogFormatter()
            : new MessageTemplateTextFormatter(FileLine, CultureInfo.InvariantCulture);
        var maxBytes = (long)options.LogFileMegabytes << 20;
        foreach (var name in outputs.Except([.. _consoles, "/dev/null"]))
            configuration.WriteTo.Sink(OpenOutput(name, createsFolders, formatter, maxBytes, options.LogFilesKept));

        if (options.LogDirectory.Length > 0)
        {
            RequireWritable(options.LogDirectory, $"node{options.Id}.probe");
            var path = Path.Combine(options.LogDirectory, $"node{options.Id}-.log");
            var file = new LogFile(path, formatter, maxBytes, options.LogFilesKept);
            configuration.WriteTo.Sink(Queued(file, _patienceForFiles));
        }

        var console = OpenConsole(options.LogFormat);
        var usesConsole = outputs.Any(_consoles.Contains);
        configuration.WriteTo.Conditional(_ => usesConsole, sinks => sinks.Sink(console));
        return LoggerFactory.Create(builder => builder
            .SetMinimumLevel(options.LogLevel)
            .AddProvider(another)
            .AddSerilog(configuration.CreateLogger(), dispose: true));
    }

    /// <summary>The console also reports each line that Serilog cannot write to a file.</summary>
    private static LogQueue OpenConsole(LogFormat format)
    {
        var output = new LoggerConfiguration().MinimumLevel.Verbose();
        if (format == LogFormat.Json)
            output.WriteTo.Console(new JsonLogFormatter());
        else
            output.WriteTo.Console(outputTemplate: ConsoleLine, formatProvider: CultureInfo.InvariantCulture);
        var console = new LogQueue("The console", output.CreateLogger());
        SelfLog.Enable(problem => console.Warn(problem.Split('\n')[0]));
        return console;
    }

    private static LogQueue Queued(ILogEventSink file, TimeSpan patience) => new(
        "The log file", new LoggerConfiguration().MinimumLevel.Verbose().WriteTo.Sink(file).CreateLogger(), patience);

    private static LogQueue OpenOutput(
        string file, bool createsFolder, ITextFormatter formatter, long maxBytes, int filesKept)
    {
        try
        {
            var path = Path.GetFullPath(file);
            if (createsFolder)
                PrivateFiles.CreateDirectory(Path.GetDirectoryName(path) ?? path);
            var log = new NamedLogFile(path, formatter, maxBytes, filesKept);
            return Queued(log, log.IsPipe ? TimeSpan.Zero : _patienceForFiles);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"--log-outputs {file} cannot be written to: {failure.Message}", failure);
        }
    }

    /// <summary>Checks that log files can be written. Serilog would fail silently.</summary>
    private static void RequireWritable(string directory, string probeName)
    {
        try
        {
            Directory.CreateDirectory(directory);
            using var probe = File.Create(Path.Combine(directory, probeName), 1, FileOptions.DeleteOnClose);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"LogDirectory {directory} cannot be written to: {failure.Message}", failure);
        }
    }

    /// <summary>Keeps a name that a user has chosen from beginning a line of its own in the log.</summary>
    private sealed class Escaping : ILogEventEnricher
    {
        public void Enrich(LogEvent logEvent, ILogEventPropertyFactory propertyFactory)
        {
            foreach (var (name, value) in logEvent.Properties.ToArray())
            {
                if (value is ScalarValue { Value: string text })
                    logEvent.AddOrUpdateProperty(new(name, new ScalarValue(EscapedText.ForLog(text))));
            }
        }
    }
}
