using RaftKv.Platform;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// A disk whose reads throw after a cancellation, which ends an offline command early. Writes go on, so a command that
/// has read everything completes its work, and reports that.
/// </summary>
internal sealed class CancellableDisk(IDisk disk, CancellationToken cancellationToken) : IDisk
{
    /// <summary>Gets the size of each read.</summary>
    public Action<int>? BytesRead { get; init; }

    public ValueTask<IReadOnlyList<string>> ListAsync() => disk.ListAsync();

    public async ValueTask<IDiskFile> OpenAsync(string name) =>
        new CancellableFile(await disk.OpenAsync(name), BytesRead, cancellationToken);

    public ValueTask RenameAsync(string from, string to) => disk.RenameAsync(from, to);

    public ValueTask DeleteAsync(string name) => disk.DeleteAsync(name);

    public ValueTask FlushDirectoryAsync() => disk.FlushDirectoryAsync();

    private sealed class CancellableFile(IDiskFile file, Action<int>? bytesRead, CancellationToken cancellationToken)
        : IDiskFile
    {
        public long Length => file.Length;

        public async ValueTask<int> ReadAsync(long offset, Memory<byte> destination)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var count = await file.ReadAsync(offset, destination);
            bytesRead?.Invoke(count);
            return count;
        }

        public void Write(long offset, ReadOnlyMemory<byte> data) => file.Write(offset, data);

        void IDiskFile.Rewrite(long offset, ReadOnlyMemory<byte> data) => file.Rewrite(offset, data);

        public void SetLength(long length) => file.SetLength(length);

        public ValueTask FlushAsync() => file.FlushAsync();

        public void Dispose() => file.Dispose();
    }
}
