using Microsoft.Win32.SafeHandles;
using RaftKv.KeyValue;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// A temporary file that is used without the disk thread: its pages are often in the memory of the operating system,
/// and then an operation takes less time than a change of threads. It is deleted when it is closed, and after a crash
/// when the node starts again.
/// </summary>
internal sealed class ScratchFile(string path, TaskScheduler? freeing = null, VolumeKind volume = VolumeKind.Unknown)
    : IScratchFile
{
    /// <summary>The block of common file systems.</summary>
    private const int BlockBytes = 4096;

    private const long HoleBytes = 16 << 20;

    private readonly FileStream _file = PrivateFiles.Open(path, FileShare.None, FileOptions.DeleteOnClose);
    private readonly WriteBehind? _behind = UnixFile.CanWriteBack ? new(path, UnixFile.WriteBack) : null;
    private long _length;

    private SafeFileHandle Handle => _file.SafeFileHandle;

    /// <inheritdoc/>
    public void Read(long offset, Span<byte> destination)
    {
        while (!destination.IsEmpty)
        {
            var read = RandomAccess.Read(Handle, destination, offset);
            if (read == 0)
                throw new EndOfStreamException($"{path} ends at {offset}, but more was written.");
            offset += read;
            destination = destination[read..];
        }
    }

    /// <inheritdoc/>
    public void Write(long offset, ReadOnlySpan<byte> data)
    {
        // XFS makes no Preallocation for a write into a hole. Freeing one would make the loop wait for the disk.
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
    /// the system reads the block first, and the loop would wait for the disk.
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
    public void Discard(long offset, long length) => UnixFile.PunchHole(Handle, offset, length);

    /// <inheritdoc/>
    public void Dispose()
    {
        _behind?.Stop();
        _ = LargeFile.Delete(path, _file.Dispose, freeing ?? TaskScheduler.Default);
    }

    /// <inheritdoc/>
    public override string ToString() => path;
}
