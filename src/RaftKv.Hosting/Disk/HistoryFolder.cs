using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// The folder of the kept history in a data directory. Each operation gets a thread, so that it neither delays the
/// flushes of the log nor waits for the program's thread pool.
/// </summary>
internal sealed class HistoryFolder(string dataDirectory) : IHistoryFolder
{
    private readonly string _data = Path.GetFullPath(dataDirectory);
    private readonly string _folder = PathIn(dataDirectory);

    public static string PathIn(string dataDirectory) =>
        Path.GetFullPath(Path.Combine(dataDirectory, HistoryNames.Folder));

    /// <summary>Opens a data directory and its history for reading. It takes no lock.</summary>
    /// <exception cref="IOException">A file cannot be read, or the directory has no log.</exception>
    public static Task<StoredFiles> OpenFilesAsync(string dataDirectory, CancellationToken cancellationToken = default)
    {
        var folder = PathIn(dataDirectory);
        var data = new CancellableDisk(PlainFiles.OfNode(dataDirectory, isReadOnly: true), cancellationToken);
        var history = new CancellableDisk(new PlainFiles(folder, isReadOnly: true), cancellationToken);
        return StoredFiles.OpenAsync(data, Directory.Exists(folder) ? history : null);
    }

    public async Task<IReadOnlyList<(string Name, long Bytes)>> ListAsync()
    {
        List<(string Name, long Bytes)> files = [];
        await RunAsync(() =>
        {
            if (Directory.Exists(_folder))
                files.AddRange(new DirectoryInfo(_folder).EnumerateFiles().Select(file => (file.Name, file.Length)));
        });
        return files;
    }

    public Task MoveInAsync(string name, string keptName) => RunAsync(() =>
    {
        PrivateFiles.CreateDirectory(_folder);
        var paths = DataPaths.Read(_data);
        if (DataPaths.BelongsToLog(name))
            new SegmentLinks(paths.Log).Remove(paths.Of(name));
        // This moves a file, too. File.Move would copy it if the folder were on another file system.
        Directory.Move(paths.Of(name), Path.Combine(_folder, keptName));
    });

    public Task DeleteAsync(string keptName) => RunAsync(() => File.Delete(Path.Combine(_folder, keptName)));

    private static async Task RunAsync(Action operation)
    {
        try
        {
            await Task.Factory.StartNew(
                operation, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        catch (Exception failure) when (failure is UnauthorizedAccessException or TaskSchedulerException)
        {
            throw new IOException(failure.Message, failure);
        }
    }
}
