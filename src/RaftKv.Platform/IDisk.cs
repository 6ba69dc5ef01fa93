namespace RaftKv.Platform;

/// <summary>
/// A node's directory of files. Operations run in the order of the calls, and complete on the node's loop. Nothing is
/// durable before a flush: <see cref="IDiskFile.FlushAsync"/> for a file's bytes, <see cref="FlushDirectoryAsync"/> for
/// its name.
/// </summary>
/// <remarks>
/// A failed operation throws <see cref="IOException"/>. After a failed flush, the operating system may have dropped the
/// data and marked it clean (fsyncgate, 2018). The caller must stop and never retry.
/// </remarks>
public interface IDisk
{
    /// <summary>Names of all files, in ordinal order.</summary>
    ValueTask<IReadOnlyList<string>> ListAsync();

    /// <summary>Opens a file for reading and writing. Creates it if it is absent.</summary>
    ValueTask<IDiskFile> OpenAsync(string name);

    /// <summary>
    /// Renames a file and replaces any existing file. Durable after <see cref="FlushDirectoryAsync"/>. Close the
    /// replaced file first, because Windows cannot replace an open one.
    /// </summary>
    ValueTask RenameAsync(string from, string to);

    /// <summary>Deletes a file if it exists. Durable after <see cref="FlushDirectoryAsync"/>.</summary>
    ValueTask DeleteAsync(string name);

    /// <summary>Makes all earlier creations, renames and deletions durable.</summary>
    ValueTask FlushDirectoryAsync();
}

/// <summary>An open file. Use it on the node's loop only.</summary>
public interface IDiskFile : IDisposable
{
    /// <summary>The length in bytes, including writes that are not flushed yet.</summary>
    long Length { get; }

    /// <summary>Opens a second way to the flushed bytes; <see langword="null"/> if this disk has none.</summary>
    internal IDirectReader? OpenDirect() => null;

    /// <summary>
    /// Reads at <paramref name="offset"/> until <paramref name="destination"/> is full or the file ends.
    /// </summary>
    /// <returns>The number of bytes read.</returns>
    ValueTask<int> ReadAsync(long offset, Memory<byte> destination);

    /// <summary>
    /// Queues a write, which may extend the file. Later reads see it. If it fails, the next <see cref="FlushAsync"/>
    /// throws. The caller must not change <paramref name="data"/> until that flush completes.
    /// </summary>
    void Write(long offset, ReadOnlyMemory<byte> data);

    /// <summary>
    /// Like <see cref="Write"/>, for recovery: it repeats or clears bytes, and adds nothing to what the file says. So
    /// an earlier copy of the file is as good as before.
    /// </summary>
    internal void Rewrite(long offset, ReadOnlyMemory<byte> data) => Write(offset, data);

    /// <summary>
    /// Cuts the file, or extends it with zeros. Queued like a write; durable after <see cref="FlushAsync"/>.
    /// </summary>
    void SetLength(long length);

    /// <summary>Completes when all earlier writes are durable. Says nothing about later writes.</summary>
    ValueTask FlushAsync();
}
