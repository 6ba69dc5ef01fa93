using RaftKv.Storage;

namespace RaftKv.Hosting.Disk;

/// <summary>Checks a fresh copy against its original. Both are at the same <see cref="LogStage"/>.</summary>
internal static class DirectoryCopies
{
    private const int ComparedBytes = 64 << 10;

    /// <summary>Refuses a log whose copying was interrupted, or began before the node was killed.</summary>
    /// <exception cref="IOException">The copy lacks something that the original has.</exception>
    public static void RequireWholeLog(string copy, string original)
    {
        foreach (var segment in DataPaths.OwnIn(original, DataPaths.SegmentPattern))
        {
            var name = Path.GetFileName(segment);
            if (!BeginsWith(Path.Combine(copy, name), segment))
                throw new ForeignStorageException(
                    "--wal-dir",
                    $"{copy} is no complete copy of the node's log in {original}: {name} is missing or differs. "
                    + "Start with that directory, or copy it again while the node is stopped.");
        }
    }

    /// <summary>Refuses a copy of a data directory that would take the log from its original unasked.</summary>
    /// <param name="paths">The directories. The caller has locked both.</param>
    /// <exception cref="IOException">The original still needs the log.</exception>
    public static void RequireSoleUser(DataPaths paths)
    {
        if (paths.Stage?.OtherUser is not { } other || DataPaths.Read(other).Log != paths.Log)
            return;
        if (new LogStage(other, paths.Log).Fits && !IsLocked(other))
            throw new ForeignStorageException(
                "--wal-dir",
                $"{paths.Data} is a copy of {other}, and both name the log in {paths.Log}. Copy the log, too, and "
                + "give that copy. If the original is no longer needed, give its log.");
    }

    /// <summary>Another path of the caller's own directory, through a link or a mount, leads to its lock.</summary>
    private static bool IsLocked(string directory)
    {
        try
        {
            FileDisk.Lock(directory).Dispose();
            return false;
        }
        catch (IOException failure)
        {
            return UnixFile.IsInUse(failure.GetBaseException());
        }
    }

    private static bool BeginsWith(string file, string beginning)
    {
        if (!File.Exists(file))
            return false;
        using var actual = File.OpenRead(file);
        using var expected = File.OpenRead(beginning);
        var found = new byte[ComparedBytes];
        var wanted = new byte[ComparedBytes];
        while (expected.Read(wanted) is > 0 and var count)
        {
            var read = actual.ReadAtLeast(found.AsSpan(0, count), count, throwOnEndOfStream: false);
            if (!found.AsSpan(0, read).SequenceEqual(wanted.AsSpan(0, count)))
                return false;
        }

        return true;
    }
}
