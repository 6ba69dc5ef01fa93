using System.Security.Cryptography;
using RaftKv.Storage;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// The places of a node's files. They share the data directory, unless that records a directory of the log. Both then
/// have the same random mark, so that a node never takes a missing volume or another node's log for its own.
/// <see cref="LogStage"/> tells its own log from earlier copies.
/// </summary>
/// <param name="Data">The data directory.</param>
/// <param name="Log">The directory of the log.</param>
internal sealed record DataPaths(string Data, string Log)
{
    /// <summary>The file in the data directory. Its two lines have the mark and the directory of the log.</summary>
    public const string RecordName = "log-directory";

    /// <summary>The file in the directory of the log with the mark.</summary>
    public const string MarkName = "owner";

    /// <summary>Matches the names of the log's segments.</summary>
    public const string SegmentPattern = "wal-*.log";

    /// <summary>The stage of a recorded log, after <see cref="Open"/>.</summary>
    public LogStage? Stage { get; private init; }

    /// <summary>Whether the log has a directory of its own.</summary>
    public bool IsSplit => Log != Data;

    /// <summary>Reads a data directory's record, and checks nothing.</summary>
    public static DataPaths Read(string directory) => new(directory, ReadRecord(directory)?.Log ?? directory);

    /// <summary>Reads a data directory's record.</summary>
    /// <exception cref="IOException">The directory of the log is missing, outdated or another node's.</exception>
    public static DataPaths Open(string directory)
    {
        if (ReadRecord(directory) is not var (mark, log))
            return new DataPaths(directory, directory);
        RequireOwn(directory, log, mark);
        return new DataPaths(directory, log) { Stage = new LogStage(FullPath(directory), log) };
    }

    /// <summary>Gives a node without data a directory for its log, or notes that the log was moved there.</summary>
    /// <exception cref="IOException">The node's log is elsewhere, or the directory has another log.</exception>
    public static void Assign(string directory, string log)
    {
        directory = FullPath(directory);
        log = FullPath(log);
        try
        {
            var record = ReadRecord(directory);
            if (record is var (mark, former))
                Follow(directory, log, mark, former);
            else if (log != directory)
                WriteRecord(directory, log, Claim(directory, log));
        }
        catch (UnauthorizedAccessException denied)
        {
            throw new IOException($"--wal-dir {log} cannot be used: {denied.Message}", denied);
        }
    }

    /// <summary>Whether a directory has segments of a log.</summary>
    public static bool HasSegments(string directory) =>
        OwnIn(directory, SegmentPattern).Any() || new SegmentLinks(directory).HaveLog;

    /// <summary>Whether a directory has segments or snapshots.</summary>
    public static bool HasData(string directory) =>
        HasSegments(directory) || OwnIn(directory, $"{SnapshotHeader.Prefix}*").Any();

    /// <summary>The paths of the <see cref="OwnFiles"/> that match a pattern.</summary>
    public static IEnumerable<string> OwnIn(string directory, string pattern) => Directory.Exists(directory)
        ? Directory.EnumerateFiles(directory, pattern).Where(path => OwnFiles.Include(Path.GetFileName(path)))
        : [];

    /// <summary>The path of a file.</summary>
    public string Of(string name) => Path.Combine(BelongsToLog(name) ? Log : Data, name);

    /// <summary>The names of all files, in order.</summary>
    public List<string> List()
    {
        var names = Names(Data);
        if (IsSplit)
        {
            var ofData = names.Where(name => !BelongsToLog(name) && name is not (RecordName or LogStage.NameInData));
            names = ofData.Concat(Names(Log).Where(BelongsToLog));
        }

        return [.. names.Union(new SegmentLinks(Log).Segments).Order(StringComparer.Ordinal)];

        static IEnumerable<string> Names(string directory) => Directory.EnumerateFiles(directory)
            .Select(path => Path.GetFileName(path)).Where(name => !SegmentLinks.Include(name));
    }

    /// <summary>Makes the names in the directories durable.</summary>
    public void Flush()
    {
        UnixFile.FlushDirectory(Data);
        if (IsSplit)
            UnixFile.FlushDirectory(Log);
    }

    /// <summary>A blank file becomes a segment by a rename, which cannot cross file systems.</summary>
    public static bool BelongsToLog(string name) =>
        SegmentHeader.TryParseName(name, out _) || name.StartsWith(BlankSegment.Prefix, StringComparison.Ordinal);

    private static bool Has(string directory, string pattern) =>
        Directory.Exists(directory) && Directory.EnumerateFiles(directory, pattern).Any();

    private static (string Mark, string Log)? ReadRecord(string directory)
    {
        var record = Path.Combine(directory, RecordName);
        if (!File.Exists(record))
            return null;
        return File.ReadAllText(record).Split('\n', 2) is [var mark, { Length: > 0 } log]
            ? (mark, Path.GetFullPath(log, Path.GetFullPath(directory)))
            : throw new IOException($"{record} is damaged. It must have a mark, and then the directory of the log.");
    }

    private static void WriteRecord(string directory, string log, string mark)
    {
        // A log inside the data directory moves with it.
        var isInside = log.StartsWith(directory + Path.DirectorySeparatorChar, StringComparison.Ordinal);
        var stored = isInside ? Path.GetRelativePath(directory, log) : log;
        PrivateFiles.Replace(Path.Combine(directory, RecordName), $"{mark}\n{stored}");
    }

    private static string FullPath(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    private static bool HasMark(string log, string mark) =>
        Has(log, MarkName) && File.ReadAllText(Path.Combine(log, MarkName)) == mark;

    /// <summary>Notes a move of either directory. The former place stays valid until the node writes.</summary>
    private static void Follow(string directory, string log, string mark, string former)
    {
        var stage = new LogStage(directory, log);
        if (log == former && stage.OtherUser is null)
            return;
        RequireOwn(directory, log, mark);
        using var dataLock = FileDisk.Lock(directory);
        using var logLock = log == directory ? null : FileDisk.Lock(log);
        if (log != former && HasMark(former, mark) && new LogStage(directory, former).Fits)
            DirectoryCopies.RequireWholeLog(log, former);
        stage.TakeOver();
        WriteRecord(directory, log, mark);
    }

    private static void RequireOwn(string directory, string log, string mark)
    {
        var hasRun = Has(directory, LayoutFile.Name) && !Has(directory, NewStorage.Marker);
        if (!Has(log, MarkName) || (hasRun && !HasSegments(log)))
            throw new MissingStorageException(
                $"--wal-dir {log} is missing or empty, but the node in {directory} has a log. Is the path right, and "
                + "the volume mounted? If the log is lost, remove the member from the cluster and add it again.");
        if (!HasMark(log, mark))
            throw new ForeignStorageException("--wal-dir", $"{log} has the log of another node than {directory}.");
        new LogStage(directory, log).RequireFit();
    }

    /// <returns>The new mark.</returns>
    private static string Claim(string directory, string log)
    {
        if (HasData(directory))
            throw new ForeignStorageException(
                "--wal-dir",
                $"the node in {directory} began without it, and keeps its log there. Leave the flag out. If you have "
                + "just restored the node, you can instead start over, and give --wal-dir to `snapshot restore`.");
        if (HasSegments(log) || Has(log, "*.wal"))
            throw new ForeignStorageException(
                "--wal-dir",
                $"{log} has a log, but {directory} has no data. If this member has run before, look for its data: is "
                + "--data-dir right, and the volume mounted? For a new or restored member, give another directory.");
        PrivateFiles.CreateDirectory(directory);
        using var held = FileDisk.Lock(log);
        new LogStage(directory, log).Clear();
        var mark = RandomNumberGenerator.GetHexString(32);
        PrivateFiles.Replace(Path.Combine(log, MarkName), mark);
        return mark;
    }
}
