using System.Globalization;
using Microsoft.Extensions.Logging;
using RaftKv.Node.Commands;
using Serilog;
using Serilog.Core;
using Serilog.Debugging;
using Serilog.Events;
using Serilog.Extensions.Logging;

namespace RaftKv.Node.Startup;

/// <summary>Creates a node's log: short lines on the console and full lines in rolling files.</summary>
internal static class NodeLogging
{
    private const string ConsoleLine = "{Timestamp:HH:mm:ss.fff} {Level:u3} {Message:lj}{NewLine}{Exception}";

    private const string FileLine =
        "{Timestamp:yyyy-MM-dd HH:mm:ss.fff zzz} {Level:u3} {SourceContext}: {Message:lj}{NewLine}{Exception}";

    private static readonly string[] _consoles =
        ["default", "stdout", "stderr", "systemd/journal", "/dev/stdout", "/dev/stderr"];

    /// <summary>Opens the log. Disposing it writes buffered messages.</summary>
    /// <param name="options">Where to write, and how much.</param>
    /// <param name="another">Receives the messages, too.</param>
    /// <param name="outputs">etcd's <c>--log-outputs</c>: files, or names of the console. Default: the console.</param>
    /// <exception cref="IOException">The log directory or a file is not writable.</exception>
    public static ILoggerFactory Create(
        NodeOptions options, ILoggerProvider another, IReadOnlyList<string>? outputs = null)
    {
        outputs ??= ["default"];
        var culture = CultureInfo.InvariantCulture;
        var configuration = new LoggerConfiguration()
            .MinimumLevel.Is(LevelConvert.ToSerilogLevel(options.LogLevel))
            .Enrich.With(new Escaping());
        if (outputs.Any(_consoles.Contains))
            configuration.WriteTo.Console(outputTemplate: ConsoleLine, formatProvider: culture);
        foreach (var file in outputs.Except([.. _consoles, "/dev/null"]))
        {
            RequireAppendable(file);
            AddFile(file, RollingInterval.Infinite);
        }

        if (options.LogDirectory.Length > 0)
        {
            RequireWritable(options.LogDirectory, $"node{options.Id}.probe");
            AddFile(Path.Combine(options.LogDirectory, $"node{options.Id}-.log"), RollingInterval.Day);
        }

        return LoggerFactory.Create(builder => builder
            .SetMinimumLevel(options.LogLevel)
            .AddProvider(another)
            .AddSerilog(configuration.CreateLogger(), dispose: true));

        void AddFile(string path, RollingInterval interval)
        {
            // Serilog drops messages that it cannot write to a file. Report that on standard error.
            SelfLog.Enable(problem => Console.Error.WriteLine(problem.Split('\n')[0]));
            configuration.WriteTo.File(
                path,
                outputTemplate: FileLine,
                formatProvider: culture,
                rollingInterval: interval,
                rollOnFileSizeLimit: true,
                fileSizeLimitBytes: options.LogFileMegabytes * 1024L * 1024,
                retainedFileCountLimit: options.LogFilesKept);
        }
    }

    private static void RequireAppendable(string file)
    {
        try
        {
            File.AppendAllText(file, "");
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
