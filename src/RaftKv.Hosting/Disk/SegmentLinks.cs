using RaftKv.Storage;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// Gives each segment of the log a second name, a hard link, so that a job that deletes <c>*.log</c> deletes no data.
/// Without hard links, as on Windows, segments have one name.
/// </summary>
/// <remarks>
/// Links that lack the newest segment would bring an outdated log back. So they count only beside a marker, which says
/// that each segment has one. A release that keeps no links deletes the marker as one of its temporary files.
/// </remarks>
internal sealed class SegmentLinks(string directory)
{
    private const string MarkerName = $"{BlankSegment.Prefix}.0{TemporaryFiles.Suffix}";
    private const string Pattern = "wal-*" + Ending;
    private const string Ending = ".keep";

    private readonly string _marker = Path.Combine(directory, MarkerName);
    private bool _areComplete;

    /// <summary>Whether links stand for the log, even if its segments have lost their first names.</summary>
    public bool HaveLog => File.Exists(_marker) && Links.Length > 0;

    /// <summary>The first names of the segments that links stand for.</summary>
    public IEnumerable<string> Segments => HaveLog ? Links.Select(link => Path.GetFileName(SegmentOf(link))) : [];

    private string[] Links => [.. DataPaths.OwnIn(directory, Pattern)];

    /// <summary>Whether a file is a link or the marker. Nobody else needs to see those.</summary>
    public static bool Include(string name) =>
        name == MarkerName || (name.EndsWith(Ending, StringComparison.Ordinal) && OwnFiles.Include(name));

    /// <summary>The path at which to read a file, without a change of the directory.</summary>
    public string Find(string path) => !File.Exists(path) && Segments.Contains(Path.GetFileName(path))
        ? LinkOf(path)
        : path;

    /// <summary>Gives all segments their first names back. Call it before the log is read.</summary>
    public void RestoreAll()
    {
        var hasRestored = false;
        foreach (var link in HaveLog ? Links : [])
            hasRestored |= TryLink(link, SegmentOf(link));
        if (hasRestored)
            UnixFile.FlushDirectory(directory);
    }

    /// <summary>Gives a segment its first name back, if that is missing.</summary>
    public void Restore(string segment)
    {
        if (_areComplete && !File.Exists(segment))
            TryLink(LinkOf(segment), segment);
    }

    /// <summary>Replaces all links, because a copy of the directory may have made files of them.</summary>
    /// <remarks>Call it only when the log has proved whole. Until then, even an outdated link may be of use.</remarks>
    public void RenewAll()
    {
        RestoreAll();
        File.Delete(_marker);
        Array.ForEach(Links, File.Delete);
        _areComplete = DataPaths.OwnIn(directory, DataPaths.SegmentPattern).ToList()
            .TrueForAll(segment => TryLink(segment, LinkOf(segment)));
        Mark();
    }

    /// <summary>Links a segment that has just got its name.</summary>
    public void Add(string segment)
    {
        File.Delete(LinkOf(segment));
        _areComplete = _areComplete && TryLink(segment, LinkOf(segment));
        Mark();
    }

    /// <summary>Lets a segment go. Call it before that is deleted or moved.</summary>
    public void Remove(string segment)
    {
        if (!File.Exists(LinkOf(segment)))
            return;
        TryLink(LinkOf(segment), segment);
        File.Delete(LinkOf(segment));
        if (Links.Length == 0)
            File.Delete(_marker);
    }

    /// <summary>Gives a file a second name, unless that is taken, or the file system has no hard links.</summary>
    private static bool TryLink(string file, string name)
    {
        if (OperatingSystem.IsWindows() || File.Exists(name))
            return false;
        try
        {
            File.CreateHardLink(name, file);
            return true;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static string LinkOf(string segment) => Path.ChangeExtension(segment, Ending);

    private static string SegmentOf(string link) => Path.ChangeExtension(link, ".log");

    private void Mark()
    {
        if (!_areComplete)
        {
            File.Delete(_marker);
            return;
        }

        try
        {
            if (!File.Exists(_marker) && Links.Length > 0)
                PrivateFiles.Open(_marker, FileShare.None).Dispose();
        }
        catch (IOException failure) when (DiskFullException.IsCauseOf(failure))
        {
            // The next segment tries again.
        }
    }
}
