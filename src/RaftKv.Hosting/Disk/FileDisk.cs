using RaftKv.Hosting.Threading;
using RaftKv.KeyValue;
using RaftKv.Platform;

namespace RaftKv.Hosting.Disk;

/// <summary>A private directory of the file system. Only one process can use it at a time.</summary>
internal sealed class FileDisk : IDisk, IDisposable
{
    /// <summary>The name of the file that locks the directory.</summary>
    public const string LockFileName = "lock";

    /// <summary>A starting node deletes files with this suffix.</summary>
    private const string TemporaryFileSuffix = ".tmp";

    private readonly string _directory;
    private readonly FileStream _lock;
    private readonly DiskThread _thread;
    private int _scratchFiles;

    /// <summary>Locks a directory. Creates it if it is absent.</summary>
    /// <exception cref="IOException">The directory cannot be used, or another process uses it.</exception>
    public FileDisk(string directory, LoopThread loop)
    {
        _directory = Path.GetFullPath(directory);
        try
        {
            PrivateFiles.CreateDirectory(_directory);
            _lock = PrivateFiles.Open(PathOf(LockFileName), FileShare.None);
            UnixFile.Lock(_lock.SafeFileHandle, _lock.Name);
            PrivateFiles.Restrict(_directory);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            _lock?.Dispose();
            throw new IOException(
                UnixFile.IsInUse(failure)
                    ? $"The data directory {_directory} is in use by another process. If this node is running, stop it "
                        + "first."
                    : $"The data directory {_directory} cannot be used: {failure.Message}",
                failure);
        }

        _thread = new DiskThread("disk " + _directory, loop);
    }

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<string>> ListAsync()
    {
        List<string> names = [];
        await _thread.RunAsync(() => names.AddRange(Directory.EnumerateFiles(_directory).Select(Path.GetFileName)!));
        names.Remove(LockFileName);
        names.Sort(StringComparer.Ordinal);
        return names;
    }

    /// <inheritdoc/>
    public async ValueTask<IDiskFile> OpenAsync(string name)
    {
        FileDiskFile? file = null;
        await _thread.RunAsync(() => file = new FileDiskFile(_thread, PathOf(name)));
        return file!;
    }

    /// <inheritdoc/>
    public ValueTask RenameAsync(string from, string to) =>
        _thread.RunAsync(() => File.Move(PathOf(from), PathOf(to), overwrite: true));

    /// <inheritdoc/>
    public ValueTask DeleteAsync(string name) => _thread.RunAsync(() => File.Delete(PathOf(name)));

    /// <inheritdoc/>
    public ValueTask FlushDirectoryAsync() => _thread.RunAsync(() => UnixFile.FlushDirectory(_directory));

    /// <summary>Creates an empty file that is deleted when it is closed.</summary>
    public IScratchFile CreateScratchFile() => new ScratchFile(
        PathOf($"values-{Interlocked.Increment(ref _scratchFiles)}{TemporaryFileSuffix}"));

    /// <summary>Finishes the queued operations and unlocks the directory.</summary>
    public void Dispose()
    {
        _thread.Dispose();
        _lock.Dispose();
    }

    private string PathOf(string name) =>
        name.Length > 0 && name == Path.GetFileName(name)
            ? Path.Combine(_directory, name)
            : throw new ArgumentException($"'{name}' is not a file name.", nameof(name));
}
