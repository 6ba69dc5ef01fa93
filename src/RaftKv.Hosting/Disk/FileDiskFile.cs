using Microsoft.Win32.SafeHandles;
using RaftKv.Platform;

namespace RaftKv.Hosting.Disk;

/// <summary>An open file. Its members are called on the loop; the work runs on the disk thread.</summary>
internal sealed class FileDiskFile : IDiskFile
{
    /// <summary>Flushes of more bytes, such as those of snapshots, can take long.</summary>
    private const int QuickBytes = 256 << 10;

    private static readonly byte[] _zeros = new byte[64 << 10];
    private readonly DiskThread _thread;
    private readonly FileStream _file;
    private readonly SafeFileHandle _handle;
    private readonly Action? _beforeWrite;
    private readonly bool _freesPreallocation;
    private long _unflushedBytes;
    private long _flushedLength;
    private Exception? _writeFailure;

    public FileDiskFile(DiskThread thread, string path, Action? beforeWrite, OpenFiles openFiles, VolumeKind volume)
    {
        _thread = thread;
        _beforeWrite = beforeWrite;
        // Windows renames or deletes an open file only if its handle allows that.
        _file = HeldFiles.Open(() => PrivateFiles.Open(path, FileShare.ReadWrite | FileShare.Delete));
        _handle = _file.SafeFileHandle;
        Length = RandomAccess.GetLength(_handle);
        _flushedLength = Length;
        _freesPreallocation = volume == VolumeKind.Xfs;
        // The log overwrites prepared zeros, so that it cannot meet a full disk. With copy-on-write, it could.
        if (Length == 0 && volume == VolumeKind.Btrfs && DataPaths.BelongsToLog(Path.GetFileName(path)))
            UnixFile.DisableCopyOnWrite(_handle);
        openFiles.Add(path, _handle);
    }

    /// <inheritdoc/>
    public long Length { get; private set; }

    /// <summary>The thread of the direct reads.</summary>
    public required Lazy<DiskThread> ValuesThread { get; init; }

    IDirectReader IDiskFile.OpenDirect() => new DirectReader(_file.Name, () => _handle, ValuesThread.Value);

    /// <inheritdoc/>
    public async ValueTask<int> ReadAsync(long offset, Memory<byte> destination)
    {
        var total = 0;
        await _thread.RunAsync(() =>
        {
            for (var read = -1; read != 0 && total < destination.Length; total += read)
                read = RandomAccess.Read(_handle, destination.Span[total..], offset + total);
        });
        return total;
    }

    /// <inheritdoc/>
    public void Write(long offset, ReadOnlyMemory<byte> data) => Write(offset, data, _beforeWrite);

    /// <inheritdoc/>
    void IDiskFile.Rewrite(long offset, ReadOnlyMemory<byte> data) => Write(offset, data, before: null);

    /// <summary>
    /// Cuts the file, or extends it by really writing zeros. If it left a hole, the file system would allocate blocks
    /// on the first write of data, which makes the flush of that data slower.
    /// </summary>
    public void SetLength(long length)
    {
        Length = length;
        _ = _thread.TryEnqueue(() => Try(_beforeWrite, () =>
        {
            var current = RandomAccess.GetLength(_handle);
            if (length < current)
                RandomAccess.SetLength(_handle, length);
            for (; current < length; current += _zeros.Length)
                RandomAccess.Write(_handle, _zeros.AsSpan(0, (int)Math.Min(_zeros.Length, length - current)), current);
        }));
    }

    /// <inheritdoc/>
    public ValueTask FlushAsync()
    {
        var isQuick = IsQuick;
        _unflushedBytes = 0;
        var hasGrown = Length > _flushedLength;
        _flushedLength = Length;
        return _thread.RunAsync(hasGrown && _freesPreallocation ? FlushAndTrim : Flush, isQuick);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_thread.TryEnqueue(_file.Dispose))
            _file.Dispose();
    }

    private bool IsQuick => _unflushedBytes <= QuickBytes;

    private void Write(long offset, ReadOnlyMemory<byte> data, Action? before)
    {
        Length = Math.Max(Length, offset + data.Length);
        _unflushedBytes += data.Length;
        _ = _thread.TryEnqueue(() => Try(before, () => RandomAccess.Write(_handle, data.Span, offset)), IsQuick);
    }

    private void Flush()
    {
        if (_writeFailure is { } failure)
        {
            _writeFailure = null;
            throw new IOException($"Writing {_file.Name} failed: {failure.Message}", failure);
        }

        UnixFile.Flush(_handle, _file.Name);
    }

    private void FlushAndTrim()
    {
        Flush();
        Preallocation.Free(_handle);
    }

    private void Try(Action? before, Action write)
    {
        try
        {
            before?.Invoke();
            write();
        }
#pragma warning disable CA1031 // The next flush reports the exception.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _writeFailure ??= failure;
        }
    }
}
