namespace RaftKv.Platform;

/// <summary>Reads a file that never changes, past the queue of its disk. Its owner must keep the file open.</summary>
internal interface IDirectReader
{
    /// <summary>Fills the destination, and blocks meanwhile.</summary>
    /// <exception cref="IOException">The disk has failed, or the file is too short.</exception>
    void Read(long offset, Span<byte> destination);

    /// <summary>Like <see cref="Read"/>, if that does not wait for the disk.</summary>
    bool TryRead(long offset, Span<byte> destination);

    /// <summary>Runs reads off the loop. Await it on the loop.</summary>
    ValueTask RunAsync(Action operations);
}
