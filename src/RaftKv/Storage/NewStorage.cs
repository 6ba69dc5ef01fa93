using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// Fills an empty directory completely or not at all. After a failure, it deletes what it has written. After a crash,
/// a marker file remains: no node starts with the directory, and the next attempt begins again.
/// </summary>
internal static class NewStorage
{
    /// <summary>The name of the marker.</summary>
    public const string Marker = "unfinished";

    /// <summary>Whether these files are the data of a node.</summary>
    public static bool HasData(IReadOnlyList<string> names) => !names.Contains(Marker) && names.Any(IsData);

    /// <summary>Whether a node has had a log among these files, and now has neither that nor a snapshot.</summary>
    /// <remarks>The <see cref="LayoutFile"/> proves nothing: a node that joins writes it before its log.</remarks>
    public static bool HasLostLog(IReadOnlyList<string> names) =>
        !names.Contains(Marker) && !names.Any(IsData) && names.Any(IsWrittenAfterLog);

    /// <summary>Whether a file is a segment or a snapshot.</summary>
    public static bool IsData(string name) =>
        SegmentHeader.TryParseName(name, out _) || SnapshotHeader.TryParseName(name, out _, out _);

    /// <exception cref="MissingStorageException">A crash has interrupted <see cref="CreateAsync"/>.</exception>
    public static void RequireFinished(IReadOnlyList<string> names)
    {
        if (names.Contains(Marker))
            throw new MissingStorageException(
                "The data is incomplete, because `init` or `snapshot restore` was interrupted. Run it again.");
    }

    /// <summary>Creates the data of a node.</summary>
    /// <param name="disk">The directory.</param>
    /// <param name="options">Sizes of files and pieces.</param>
    /// <param name="identity">The owner of the directory.</param>
    /// <param name="shards">See <see cref="LayoutFile"/>.</param>
    /// <param name="fill">Writes the groups and flushes them.</param>
    /// <exception cref="IOException">The disk fails, or has data already.</exception>
    public static async Task CreateAsync(
        IDisk disk, StorageOptions options, StorageIdentity identity, int shards, Func<NodeStorage, Task> fill)
    {
        options.Validate();
        identity.Validate();
        if (HasData(await disk.ListAsync()))
            throw new IOException("The directory has the data of a node already, and keeps it.");
        try
        {
            (await disk.OpenAsync(Marker)).Dispose();
            await DeleteOwnFilesAsync(disk);
            await LayoutFile.WriteAsync(disk, shards);
            using var storage = await NodeStorage.OpenAsync(
                disk, options, identity, isNew: true, mayBeUnfinished: true);
            await fill(storage);
        }
        catch
        {
            await TakeBackAsync(disk);
            throw;
        }

        await DeleteMarkerAsync(disk);
    }

    private static bool IsWrittenAfterLog(string name) => name is IncarnationFile.Name or StopFile.Name;

    private static bool DescribesData(string name) =>
        name is LayoutFile.Name or FingerprintFile.Name or RuntimeFile.Name || SuspectFile.GroupOf(name) is not null;

    private static async Task TakeBackAsync(IDisk disk)
    {
        try
        {
            await DeleteOwnFilesAsync(disk);
            await DeleteMarkerAsync(disk);
        }
        catch (IOException)
        {
            // The marker stays with the files. The caller reports the first failure.
        }
    }

    private static async Task DeleteOwnFilesAsync(IDisk disk)
    {
        var names = await disk.ListAsync();
        await TemporaryFiles.DeleteAsync(disk, names);
        foreach (var name in names.Where(name => IsData(name) || IsWrittenAfterLog(name) || DescribesData(name)))
            await disk.DeleteAsync(name);
        await disk.FlushDirectoryAsync();
    }

    private static async Task DeleteMarkerAsync(IDisk disk)
    {
        await disk.DeleteAsync(Marker);
        await disk.FlushDirectoryAsync();
    }
}
