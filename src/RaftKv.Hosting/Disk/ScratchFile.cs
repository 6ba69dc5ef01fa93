using Microsoft.Win32.SafeHandles;
using RaftKv.KeyValue;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// A temporary file that is used without the disk thread: its pages are often in the memory of the operating system,
/// and then an operation takes less time than a change of threads. It is deleted when it is closed, and after a crash
/// when the node starts again.
/// </summary>
internal sealed class ScratchFile(string path, TaskScheduler? freeing = null) : IScratchFile
{
    private readonly FileStream _file = PrivateFiles.Open(path, FileShare.None, FileOptions.DeleteOnClose);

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
    public void Write(long offset, ReadOnlySpan<byte> data) => RandomAccess.Write(Handle, data, offset);

    /// <inheritdoc/>
    public void Discard(long offset, long length) => UnixFile.PunchHole(Handle, offset, length);

    /// <inheritdoc/>
    public void Dispose() => _ = LargeFile.Delete(path, _file.Dispose, freeing ?? TaskScheduler.Default);

    /// <inheritdoc/>
    public override string ToString() => path;
}
