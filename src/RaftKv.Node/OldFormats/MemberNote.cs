using RaftKv.Hosting.Disk;

namespace RaftKv.Node.Startup;

/// <summary>
/// The note that some stored directories have where etcd has its folder <c>member</c>. Backup scripts for etcd copy
/// that folder. They must fail, and no member may start on what they have saved.
/// </summary>
internal static class MemberNote
{
    private const string Text =
        "This directory has the data of RaftKv. This file keeps etcd from serving an empty store here.\n"
        + "To go back to etcd, save a snapshot, move the whole directory away, and restore the snapshot.\n";

    /// <exception cref="UsageException">The directory has only a copy of <c>member</c>.</exception>
    public static void RequireDataBeside(string directory)
    {
        // A separate log has checks of its own.
        if (DataPaths.HasData(directory) || File.Exists(Path.Combine(directory, DataPaths.RecordName)))
            return;
        var path = PathIn(directory);
        if (IsNote(path) == false)
            return;
        throw new UsageException(
        [
            $"{directory} has no data, only the note {path} of RaftKv. Unlike etcd, RaftKv keeps its data "
                + "outside of `member`, so a copy of that is no backup. Nothing was changed.",
            "Use a copy of the whole data directory, or run `raftkv snapshot restore` with a snapshot and a new "
                + $"directory. To begin without data, delete {path}.",
        ]);
    }

    /// <summary>Deletes the note. Call it when the node has read its data.</summary>
    /// <returns>A warning if that fails; otherwise <see langword="null"/>.</returns>
    public static string? Delete(string directory)
    {
        var path = PathIn(directory);
        try
        {
            if (IsNote(path) == true)
                File.Delete(path);
            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return $"Delete {path}, which a backup script for etcd could take for the data. {failure.Message}";
        }
    }

    /// <summary>If --wal-dir lies below <c>member</c>, the note is there, too.</summary>
    private static string PathIn(string directory)
    {
        var member = Path.Combine(directory, "member");
        return Directory.Exists(member) ? Path.Combine(member, "snap") : member;
    }

    /// <returns><see langword="null"/> if the file has about the note's length, but cannot be read.</returns>
    private static bool? IsNote(string path)
    {
        // A copy may have other line endings, or a byte order mark.
        const int MostChangedBytes = 8;
        if (!File.Exists(path) || Math.Abs(new FileInfo(path).Length - Text.Length) > MostChangedBytes)
            return false;
        try
        {
            return File.ReadAllText(path).ReplaceLineEndings("\n").TrimEnd() == Text.TrimEnd();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
