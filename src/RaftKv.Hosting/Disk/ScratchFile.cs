using Microsoft.Win32.SafeHandles;
using RaftKv.KeyValue;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// A temporary file. It exists from its first write on. It is deleted when it is closed, and after a crash when the
/// node starts again.
/// </summary>
/// <param name="path">The file.</param>
/// <param name="freeing">Frees its space after the deletion.</param>
/// <param name="volume">The kind of its file system.</param>
/// <param name="thread">Runs the operations of a running node; <see langword="null"/> if there is none.</param>
internal sealed class ScratchFile(
    string path, TaskScheduler? freeing = null, VolumeKind volume = VolumeKind.Unknown, DiskThread? thread = null)
    : IScratchFile
{
    /// <summary>The block of common file systems.</summary>
    private const int BlockBytes = 4096;

    private const long HoleBytes = 16 << 20;

    private readonly Lock _writing = new();
    private readonly WriteBehind? _behind = UnixFile.CanWriteBack ? new(path, UnixFile.WriteBack) : null;
    private FileStream? _file;
    private long _length;

    /// <summary>The stream's own property seeks, which waits on Windows for the other thread's operation.</summary>
    private SafeFileHandle Handle =>
        field ??= (_file = PrivateFiles.Open(path, FileShare.None, FileOptions.DeleteOnClose)).SafeFileHandle;

    private DirectReader Reader => field ??= new(path, () => Handle, thread);

    /// <inheritdoc/>
    public void Read(long offset, Span<byte> destination) => Reader.Read(offset, destination);

    bool IScratchFile.TryRead(long offset, Span<byte> destination) => Reader.TryRead(offset, destination);

    ValueTask IScratchFile.RunAsync(Action operations) => Reader.RunAsync(operations);

    /// <inheritdoc/>
    public void Write(long offset, ReadOnlySpan<byte> data)
    {
        // The last store of a node may stop, and another one go on with its start, while the thread still writes.
        using var writing = _writing.EnterScope();
        // XFS makes no Preallocation for a write into a hole. Freeing one would make reads wait for the disk.
        if (volume == VolumeKind.Xfs && offset + data.Length >= _length)
        {
            RandomAccess.SetLength(Handle, offset + data.Length + HoleBytes);
            _length = offset + data.Length + HoleBytes;
        }

        RandomAccess.Write(Handle, data, offset);
        _behind?.Note(offset, data.Length);
    }

    /// <summary>
    /// Fills the last block with zeros if the extent owns it. To change a part of a block that is not in its memory,
    /// the system reads the block first.
    /// </summary>
    void IScratchFile.WriteExtent(long offset, ReadOnlySpan<byte> data, long extentBytes)
    {
        var restBytes = data.Length % BlockBytes;
        if (restBytes == 0 || offset % BlockBytes != 0 || extentBytes % BlockBytes != 0)
        {
            Write(offset, data);
            return;
        }

        var wholeBytes = data.Length - restBytes;
        Span<byte> last = stackalloc byte[BlockBytes];
        data[wholeBytes..].CopyTo(last);
        last[restBytes..].Clear();
        Write(offset, data[..wholeBytes]);
        Write(offset + wholeBytes, last);
    }

    /// <inheritdoc/>
    public void Discard(long offset, long length)
    {
        if (_file is not null)
            UnixFile.PunchHole(Handle, offset, length);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _behind?.Stop();
        if (thread?.TryStart(Delete) != true)
            Delete();
    }

    /// <inheritdoc/>
    public override string ToString() => path;

    private void Delete()
    {
        if (_file is not null)
            _ = LargeFile.Delete(path, _file.Dispose, freeing ?? TaskScheduler.Default);
    }
}
