namespace RaftKv.KeyValue;

/// <summary>
/// A file for data that its process can restore from elsewhere. Nothing in it has to survive the process, so it is
/// never flushed. A running node uses the files of <c>LocalMachine</c> on another thread. The operations of any other
/// implementation block its loop.
/// </summary>
/// <remarks>
/// After a failed operation, the node must stop, unless a write has only found the disk full. <c>ToString</c> names the
/// file in messages.
/// </remarks>
public interface IScratchFile : IDisposable
{
    /// <summary>Reads bytes that were written before.</summary>
    /// <exception cref="IOException">The disk has failed.</exception>
    void Read(long offset, Span<byte> destination);

    /// <summary>Writes bytes, which may extend the file.</summary>
    /// <exception cref="IOException">The disk has failed or is full.</exception>
    void Write(long offset, ReadOnlySpan<byte> data);

    /// <summary>Like <see cref="Write"/>, but it may also overwrite the rest of an extent that begins there.</summary>
    internal void WriteExtent(long offset, ReadOnlySpan<byte> data, long extentBytes) => Write(offset, data);

    /// <summary>Like <see cref="Read"/>, if that does not wait for the disk.</summary>
    internal bool TryRead(long offset, Span<byte> destination)
    {
        Read(offset, destination);
        return true;
    }

    /// <summary>Runs operations of this file off the loop, after all earlier ones. Await it on the loop.</summary>
    internal ValueTask RunAsync(Action operations)
    {
        operations();
        return default;
    }

    /// <summary>Gives the space of bytes back that nobody will read, if the file system can. It never fails.</summary>
    void Discard(long offset, long length)
    {
    }
}
