using RaftKv.Hosting;
using RaftKv.Hosting.Disk;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Node.Startup;

/// <summary>The data directory of a node in the file system.</summary>
internal static class DataDirectory
{
    /// <summary>The advice for an <c>init</c> that finds the data of a node.</summary>
    public const string InitTwice =
        "It needs no `init`: start the node with `serve`. Never empty the directory of a member, because it would "
        + "forget its votes and entries.";

    /// <summary>The advice for a restore that finds the data of a node.</summary>
    public const string RestoreOverData =
        "A restore makes a new cluster, so it cannot repair one member. To go back to the backup, stop all nodes, "
        + "and restore it on each of them into a new directory. Keep the old ones until the new cluster works.";

    /// <summary>The library's marker of data that an interrupted command has left. The next one replaces it.</summary>
    private const string Unfinished = "unfinished";

    /// <summary>File systems put these into a new volume, and a failed start leaves the lock.</summary>
    private static readonly string[] _noData =
    [
        "lost+found", ".snapshot", ".snapshots", ".zfs", FileDisk.LockFileName, DataPaths.RecordName,
        LogStage.NameInData, DataPaths.RecordName + TemporaryFiles.Suffix, LogStage.NameInData + TemporaryFiles.Suffix,
        EtcdDirectory.GuardName,
    ];

    /// <summary>Whether an existing directory has neither data nor files of anybody else.</summary>
    public static bool IsEmpty(string path)
    {
        var log = DataPaths.Read(path).Log;
        // The directory of the log may lie inside, at any depth.
        var leadsToLog = Path.GetRelativePath(path, log).Split(Path.DirectorySeparatorChar)[0];
        return Directory.EnumerateFileSystemEntries(path).Select(Path.GetFileName)
            .All(name => _noData.Contains(name) || name == leadsToLog) && !DataPaths.HasSegments(log);
    }

    /// <summary>Locks an empty directory and fills it. After a failure, it is empty or absent as before.</summary>
    /// <param name="path">The directory.</param>
    /// <param name="ifData">What to do if the directory has the data of a node.</param>
    /// <param name="fill">Writes the data, or takes it back.</param>
    /// <exception cref="UsageException">The directory is not empty.</exception>
    /// <exception cref="IOException">The directory cannot be used.</exception>
    public static async Task CreateAsync(string path, string ifData, Func<LocalMachine, IDisk, Task> fill)
    {
        var existed = Directory.Exists(path);
        if (existed && !IsEmpty(path) && !File.Exists(Path.Combine(path, Unfinished)))
        {
            string[] names = [.. DataPaths.Open(path).List()];
            if (NewStorage.HasLostLog(names))
                throw new UsageException(
                    $"DataDirectory {path} is not empty. {MissingStorageException.OfLostLog().Message}");
            throw new UsageException(NewStorage.HasData(names)
                ? $"DataDirectory {path} is not empty: it has the data of a node. {ifData}"
                : $"DataDirectory {path} is not empty, and has no data of a node. Check the path: a node needs a "
                    + "directory of its own.");
        }

        using var machine = new LocalMachine("init", path);
        try
        {
            await machine.RunAsync(async platform =>
            {
                await fill(machine, platform.Disk);
                return true;
            });
        }
        catch
        {
            RemoveIfEmpty(path, existed);
            throw;
        }
    }

    private static void RemoveIfEmpty(string path, bool keepDirectory)
    {
        try
        {
            if (!IsEmpty(path))
                return;
            File.Delete(Path.Combine(path, FileDisk.LockFileName));
            if (!keepDirectory)
                Directory.Delete(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // An empty directory does no harm. The caller reports the first failure.
        }
    }
}
