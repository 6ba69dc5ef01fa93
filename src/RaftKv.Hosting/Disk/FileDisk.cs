using RaftKv.Hosting.Threading;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Hosting.Disk;

/// <summary>A private directory of the file system. Only one process can use it at a time.</summary>
internal sealed class FileDisk : IDisk, ILossDetector, IDisposable
{
    /// <summary>The name of the file that locks the directory.</summary>
    public const string LockFileName = "lock";

    /// <summary>A starting node deletes its own files with this suffix.</summary>
    private const string TemporaryFileSuffix = ".tmp";

    private const string ScratchPrefix = "values-";

    private readonly DataPaths _paths;
    private readonly FileStream _lock;
    private readonly FileStream? _logLock;
    private readonly SegmentLinks _links;
    private readonly OpenDirectory _data;
    private readonly OpenDirectory _log;
    private readonly OpenFiles _openFiles = new();
    private readonly FreeSpace _freeSpace;
    private readonly FreeSpace _freeSpaceOfLog;
    private readonly VolumeKind _volume;
    private readonly VolumeKind _volumeOfLog;
    private readonly DiskThread _thread;
    private readonly DeletionPace _deletions;

    // The log's flushes must not wait for the values that move, nor these for them.
    private readonly Lazy<DiskThread> _valuesThread;
    private int _scratchFiles;
    private bool _hasBegunStage;

    /// <summary>Locks a directory, and that of its log. Creates it if it is absent.</summary>
    /// <exception cref="IOException">The directory cannot be used, or another process uses it.</exception>
    public FileDisk(string directory, LoopThread loop)
    {
        directory = Path.GetFullPath(directory);
        _lock = Lock(directory);
        try
        {
            _paths = DataPaths.Open(directory);
            _logLock = _paths.IsSplit ? Lock(_paths.Log) : null;
            DirectoryCopies.RequireSoleUser(_paths);
            _links = new SegmentLinks(_paths.Log);
            _links.RestoreAll();
        }
        catch
        {
            _logLock?.Dispose();
            _lock.Dispose();
            throw;
        }

        _data = new OpenDirectory(_paths.Data);
        _log = _paths.IsSplit ? new OpenDirectory(_paths.Log) : _data;
        _freeSpace = new FreeSpace(_paths.Data);
        _freeSpaceOfLog = new FreeSpace(_paths.Log);
        _volume = Volume.Of(_paths.Data).Kind;
        _volumeOfLog = Volume.Of(_paths.Log).Kind;
        _deletions = new DeletionPace(loop.Timers);
        _thread = new DiskThread("disk " + directory, loop);
        _valuesThread = new(() => new DiskThread("values " + directory, loop, hasQuickOperations: false));
    }

    /// <summary>Whether the log has a directory of its own.</summary>
    public bool IsSplit => _paths.IsSplit;

    /// <summary>Frees the space of large files that are deleted.</summary>
    public TaskScheduler Freeing { get; init; } = TaskScheduler.Default;

    /// <summary>Locks a directory and makes it private. Creates it if it is absent.</summary>
    /// <exception cref="IOException">The directory cannot be used, or another process uses it.</exception>
    public static FileStream Lock(string directory)
    {
        FileStream? held = null;
        try
        {
            PrivateFiles.CreateDirectory(directory);
            held = PrivateFiles.Open(Path.Combine(directory, LockFileName), FileShare.None);
            UnixFile.Lock(held.SafeFileHandle, held.Name);
            PrivateFiles.Restrict(directory, OwnFiles.Include);
            return held;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            held?.Dispose();
            throw new IOException(
                UnixFile.IsInUse(failure)
                    ? $"The data directory {directory} is in use by another process. If this node is running, stop it "
                        + "first."
                    : $"The data directory {directory} cannot be used: {failure.Message}",
                failure);
        }
    }

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<string>> ListAsync()
    {
        List<string> names = [];
        await _thread.RunAsync(() => names = _paths.List());
        names.Remove(LockFileName);
        return names;
    }

    /// <inheritdoc/>
    public async ValueTask<IDiskFile> OpenAsync(string name)
    {
        FileDiskFile? file = null;
        var volume = DataPaths.BelongsToLog(name) ? _volumeOfLog : _volume;
        await ChangeAsync(() =>
        {
            if (IsSegment(name))
                _links.Restore(PathOf(name));
            var isNewSegment = IsSegment(name) && !File.Exists(PathOf(name));
            file = new FileDiskFile(_thread, PathOf(name), IsSegment(name) ? BeginStage : null, _openFiles, volume)
            {
                ValuesThread = _valuesThread,
            };
            if (isNewSegment && _hasBegunStage)
                _links.Add(PathOf(name));
        });
        return file!;
    }

    /// <inheritdoc/>
    public ValueTask RenameAsync(string from, string to) => ChangeAsync(() =>
    {
        if (IsSegment(to))
            BeginStage();
        if (IsSegment(from))
            _links.Remove(PathOf(from));
        HeldFiles.Rename(PathOf(from), PathOf(to));
        _openFiles.Rename(PathOf(from), PathOf(to));
        if (IsSegment(to))
            _links.Add(PathOf(to));
    });

    /// <inheritdoc/>
    /// <remarks>
    /// This never waits for another program, because the log would wait, too. A segment must vanish before the next one
    /// is deleted: otherwise a power loss could leave a gap.
    /// </remarks>
    public async ValueTask DeleteAsync(string name)
    {
        Task? freed = null;
        long? scratchBytes = null;
        var freeBytes = FreeSpace.Unknown;
        await ChangeAsync(() =>
        {
            if (name.StartsWith(ScratchPrefix, StringComparison.Ordinal))
                scratchBytes = new FileInfo(PathOf(name)) is { Exists: true } scratch ? scratch.Length : 0;
            if (IsSegment(name))
                _links.Remove(PathOf(name));
            freed = LargeFile.Delete(PathOf(name), Delete, Freeing);
            if (freed is not null)
                freeBytes = (IsSegment(name) ? _freeSpaceOfLog : _freeSpace).Measure();
        });
        // Only a start deletes a scratch file. It loads its state meanwhile, if a second such file fits.
        var mayGoOn = freeBytes - scratchBytes >= DeletionPace.LeastFreeBytes;
        if (freed is not null && !mayGoOn)
            await _deletions.RestAfterAsync(freed, freeBytes);

        void Delete()
        {
            HeldFiles.DeleteNow(PathOf(name), mustVanish: IsSegment(name));
            _openFiles.Remove(PathOf(name));
        }
    }

    /// <inheritdoc/>
    public ValueTask FlushDirectoryAsync() => _thread.RunAsync(_paths.Flush);

    /// <inheritdoc/>
    public async ValueTask<string?> FindLostAsync(IReadOnlyList<(string Name, long Bytes)> files)
    {
        string? lost = null;
        await _thread.RunAsync(() => lost = files.FirstOrDefault(file => IsLost(file.Name, file.Bytes)).Name);
        return lost;

        bool IsLost(string name, long bytes)
        {
            // A snapshot never changes, so its copy is as good.
            if (!IsSegment(name))
                return _data.HasLost(name, bytes);
            _links.Restore(PathOf(name));
            return _log.HasLost(name, bytes) || _openFiles.IsReplaced(PathOf(name));
        }
    }

    /// <summary>The free space in the data directory; the largest number if the system does not say it.</summary>
    public ValueTask<long> FreeBytesAsync() => MeasureAsync(_freeSpace);

    /// <summary>The same for the directory of the log.</summary>
    public ValueTask<long> FreeLogBytesAsync() => MeasureAsync(_freeSpaceOfLog);

    /// <summary>Returns a file that exists from its first write until it is closed.</summary>
    public IScratchFile CreateScratchFile() => new ScratchFile(
        PathOf($"{ScratchPrefix}{Interlocked.Increment(ref _scratchFiles)}{TemporaryFileSuffix}"), Freeing, _volume,
        _valuesThread.Value);

    /// <summary>Outdates all copies of a separate log and its data directory, because the node has started.</summary>
    public ValueTask BeginStageAsync() => _thread.RunAsync(BeginStage);

    /// <summary>Finishes the queued operations and unlocks the directory.</summary>
    public void Dispose()
    {
        _thread.Dispose();
        if (_valuesThread.IsValueCreated)
            _valuesThread.Value.Dispose();
        EndStage();
        _log.Dispose();
        _data.Dispose();
        _logLock?.Dispose();
        _lock.Dispose();
    }

    private static bool IsSegment(string name) => SegmentHeader.TryParseName(name, out _);

    private static bool IsInPlace(FileStream? held) =>
        held is null || (File.Exists(held.Name) && !OpenFiles.IsReplaced(held.Name, held.SafeFileHandle));

    private async ValueTask<long> MeasureAsync(FreeSpace space)
    {
        var bytes = FreeSpace.Unknown;
        await _thread.RunAsync(() => bytes = space.Measure());
        return bytes;
    }

    /// <summary>Runs an operation that may change a directory, unless another one has taken its path.</summary>
    private ValueTask ChangeAsync(Action operation) => _thread.RunAsync(() =>
    {
        _data.RequireInPlace();
        if (_paths.IsSplit)
            _log.RequireInPlace();
        operation();
    });

    /// <summary>
    /// Advances the stage once: before the log gets anything new, or when the node has started. So a start that fails,
    /// as with half a copy of either directory, outdates no other copy.
    /// </summary>
    private void BeginStage()
    {
        if (_hasBegunStage)
            return;
        _paths.Stage?.Advance();
        _hasBegunStage = true;
        _links.RenewAll();
    }

    /// <summary>Outdates the copies that were made during this run.</summary>
    private void EndStage()
    {
        try
        {
            // Two emptied directories fit each other, too.
            if (_hasBegunStage && _paths.Stage is { Fits: true } stage && IsInPlace(_lock) && IsInPlace(_logLock))
                stage.Advance();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The directories still fit each other, as after a crash.
        }

        _hasBegunStage = false;
    }

    private string PathOf(string name) =>
        name.Length > 0 && name == Path.GetFileName(name)
            ? _paths.Of(name)
            : throw new ArgumentException($"'{name}' is not a file name.", nameof(name));
}
