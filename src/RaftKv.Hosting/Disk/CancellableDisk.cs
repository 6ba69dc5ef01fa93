using RaftKv.Platform;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// A disk whose reads throw after a cancellation, which ends an offline command early. Writes go on, so a command that
/// has read everything completes its work, and reports that.
/// </summary>
internal sealed class CancellableDisk(IDisk disk, CancellationToken cancellationToken) : IDisk
{
    public ValueTask<IReadOnlyList<string>> ListAsync() => disk.ListAsync();

    public async ValueTask<IDiskFile> OpenAsync(string name) =>
        new CancellableFile(await disk.OpenAsync(name), cancellationToken);

    public ValueTask RenameAsync(string from, string to) => disk.RenameAsync(from, to);

    public ValueTask DeleteAsync(string name) => disk.DeleteAsync(name);

    public ValueTask FlushDirectoryAsync() => disk.FlushDirectoryAsync();

    private sealed class CancellableFile(IDiskFile file, CancellationToken cancellationToken) : IDiskFile
    {
        public long Length => file.Length;

        public ValueTask<int> ReadAsync(long offset, Memory<byte> destination)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return file.ReadAsync(offset, destination);
        }

        public void Write(long offset, ReadOnlyMemory<byte> data) => file.Write(offset, data);

        void IDiskFile.Rewrite(long offset, ReadOnlyMemory<byte> data) => file.Rewrite(offset, data);

        public void SetLength(long length) => file.SetLength(length);

        public ValueTask FlushAsync() => file.FlushAsync();

        public void Dispose() => file.Dispose();
    }
}
