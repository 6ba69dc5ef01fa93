using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using RaftKv.Storage;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// Ties a separate log to its data directory at one stage of their life. Both get a new stage when a run has read
/// its data, before its first entry or vote, and again at its end. So an earlier copy of either one no longer fits.
/// </summary>
/// <remarks>
/// A stage is a count and a random number. The data directory lists two stages that it accepts, which differ only
/// during a change. The log has its stage, and the path of the data directory that has used it last.
/// </remarks>
internal sealed class LogStage(string data, string log)
{
    /// <summary>The file in the data directory.</summary>
    public const string NameInData = "log-stage";

    private const string NameInLog = "stage";
    private const int Digits = 16;

    /// <summary>The stage of a directory without the file: a new one, or one that is older than the file.</summary>
    private static readonly string _first = new('0', 2 * Digits);

    private readonly string _dataFile = Path.Combine(data, NameInData);
    private readonly string _logFile = Path.Combine(log, NameInLog);

    /// <summary>Whether both directories are at the same stage.</summary>
    public bool Fits => Read(_dataFile).Contains(OfLog);

    /// <summary>The data directory that has used the log last, if that is another one than this.</summary>
    public string? OtherUser => Read(_logFile) is [_, var user] && user != data ? user : null;

    private string OfLog => Read(_logFile)[0];

    /// <exception cref="IOException">The directories are at different stages.</exception>
    public void RequireFit()
    {
        if (Fits)
            return;
        var problem = (CountOf(OfLog) - CountOf(Read(_dataFile)[0])) switch
        {
            < 0 => $"{log} has an outdated log: the node in {data} has run since this copy was made",
            > 0 => $"{data} is older than its log in {log}, which has run since this copy was made",
            _ => $"{log} has run with another copy of {data}",
        };
        throw new ForeignStorageException(
            "--wal-dir",
            $"{problem}. Going on could lose acknowledged writes. Give the two directories that were last used "
            + "together. If one is lost, remove the member from the cluster and add it again.");
    }

    /// <summary>Gives both directories a new stage. They must be locked.</summary>
    public void Advance()
    {
        foreach (var write in PlanAdvance())
            write();
    }

    /// <summary>The durable writes of <see cref="Advance"/>. After a crash between any two, the log fits.</summary>
    public Action[] PlanAdvance()
    {
        var present = OfLog;
        var next = $"{CountOf(present) + 1:X16}{RandomNumberGenerator.GetHexString(Digits)}";
        return
        [
            () => Write(_dataFile, present, next),
            () => Write(_logFile, next, data),
            () => Write(_dataFile, next, next),
        ];
    }

    /// <summary>Records that the log belongs to this data directory, and not to the one that it is a copy of.</summary>
    public void TakeOver() => Write(_logFile, OfLog, data);

    /// <summary>Forgets the stages that a former node has left in the directories.</summary>
    public void Clear()
    {
        File.Delete(_dataFile);
        File.Delete(_logFile);
    }

    private static long CountOf(string stage) =>
        long.Parse(stage.AsSpan(0, Digits), NumberStyles.HexNumber, CultureInfo.InvariantCulture);

    private static string[] Read(string file)
    {
        if (!File.Exists(file))
            return [_first];
        var lines = File.ReadAllText(file).Split('\n');
        return lines is [{ Length: 2 * Digits } stage, _, ..] && stage.All(char.IsAsciiHexDigit)
            ? lines[..2]
            : throw new IOException($"{file} is damaged. If it is part of an interrupted copy, make that again.");
    }

    /// <summary>Overwrites in place, which works on a full disk. The stages lie in one sector, so never tear.</summary>
    private static void Write(string file, string firstLine, string secondLine)
    {
        var text = $"{firstLine}\n{secondLine}\n";
        if (!File.Exists(file))
        {
            PrivateFiles.Replace(file, text);
            return;
        }

        using var stream = HeldFiles.Open(() => PrivateFiles.Open(file, FileShare.ReadWrite));
        stream.Write(Encoding.UTF8.GetBytes(text));
        UnixFile.Flush(stream.SafeFileHandle, file);
    }
}
