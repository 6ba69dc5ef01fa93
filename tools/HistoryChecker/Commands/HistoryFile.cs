using System.IO.Compression;
using RaftKv.Linearizability;
using RaftKv.Linearizability.Jepsen;
using RaftKv.Terminals;

namespace RaftKv.HistoryChecker.Commands;

/// <summary>Reads and writes the files that the commands get.</summary>
internal static class HistoryFile
{
    private const int WarmUpOperations = 1_000;
    private const int WarmUpSteps = 20_000;
    private const int LinksMax = 40;

    /// <summary>Reads a history. On failure, writes the reason to the error stream and returns null.</summary>
    public static RecordedHistory? Open(string path, HistoryOptions options, Printer printer, bool mayBeEmpty = false)
    {
        var error = printer.Error;
        try
        {
            var history = Read(path, options, printer, mayBeEmpty);
            if (!mayBeEmpty && history.Lack is { } lack)
            {
                var leftOut = history.LeftOut is { } events ? $"; {events}" : "";
                error.WriteLine($"{path}: the history has {lack}, so there is nothing to judge{leftOut}");
                return null;
            }

            foreach (var warning in history.Warnings)
                error.WriteLine($"{path}: warning: {Terminal.Escape(warning)}");
            return history;
        }
        catch (MalformedHistoryException malformed)
        {
            error.WriteLine(Terminal.Escape(malformed.Message));
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            var problem = exception switch
            {
                _ when Directory.Exists(path) => "is a directory, and no history.edn of Jepsen was found in it",
                FileNotFoundException or DirectoryNotFoundException => "no such file",
                UnauthorizedAccessException => "permission denied",
                _ => exception.Message,
            };
            error.WriteLine($"{path}: {problem}");
        }

        return null;
    }

    private static RecordedHistory Read(string path, HistoryOptions options, Printer printer, bool mayBeEmpty)
    {
        using var content = path == "-" ? Console.OpenStandardInput() : File.OpenRead(path);
        var task = $"reading {Terminal.Escape(path)}";
        using var bar = printer.ShowProgress(
            _ => content.CanSeek ? Progress.OfBytes(task, content.Position, content.Length) : new(null, task));
        return mayBeEmpty
            ? HistoryReader.ReadEvenIfEmpty(content, path, options)
            : HistoryReader.Read(content, path, options);
    }

    /// <summary>
    /// Writes a file, gzipped if its name ends in .gz. If <paramref name="write"/> fails, no file is created.
    /// </summary>
    public static void Create(string path, Action<Stream> write)
    {
        using var content = new MemoryStream();
        if (IsGzip(path))
        {
            using var zip = new GZipStream(content, CompressionLevel.Optimal, leaveOpen: true);
            write(zip);
        }
        else
        {
            write(content);
        }

        using var file = File.Create(path);
        content.WriteTo(file);
    }

    /// <summary>Whether writing an output would destroy the history. If so, says so.</summary>
    public static bool WouldOverwrite(string history, string output, TextWriter error)
    {
        if (history == "-" || !File.Exists(output) || Resolved(history, LinksMax) != Resolved(output, LinksMax))
            return false;
        error.WriteLine($"{output}: is the history itself; choose another file for the output");
        return true;
    }

    private static string Resolved(string path, int links)
    {
        var full = Path.GetFullPath(path);
        if (Path.GetDirectoryName(full) is not { } parent)
            return full;
        var folder = Resolved(parent, links);
        var file = new FileInfo(Path.Combine(folder, Path.GetFileName(full)));
        return links > 0 && file.LinkTarget is { } target
            ? Resolved(Path.Combine(folder, target), links - 1)
            : file.FullName;
    }

    /// <summary>
    /// Checks the first operations, so that the runtime compiles the checker before a check is timed.
    /// </summary>
    public static void WarmUp(RecordedHistory history) => Checker.Check(
        history.Model, [.. history.Operations.Take(WarmUpOperations)], new Budget
        {
            Steps = WarmUpSteps,
            Time = TimeSpan.FromMilliseconds(200),
            Clock = TimeProvider.System,
        });

    /// <summary>Whether the name ends in an extension, ignoring .gz.</summary>
    public static bool HasExtension(string path, string extension) =>
        (IsGzip(path) ? path[..^3] : path).EndsWith(extension, StringComparison.OrdinalIgnoreCase);

    private static bool IsGzip(string path) => path.EndsWith(".gz", StringComparison.OrdinalIgnoreCase);

    /// <summary>The meaning of a verdict on a history of transactions; empty for other histories.</summary>
    public static string Meaning(RecordedHistory history) =>
        history.Kind is Workloads.MultiRegister or Workloads.Lists ? ", checked as strict serializability" : "";
}
