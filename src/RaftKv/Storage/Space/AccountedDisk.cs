using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// A directory whose files take their space from a <see cref="DiskAccount"/>. A write without room waits for the next
/// flush, which makes room or throws a <see cref="DiskFullException"/>. So read only what is flushed.
/// </summary>
internal sealed class AccountedDisk(IDisk disk, DiskAccount account, DiskUse use) : IDisk
{
    public ValueTask<IReadOnlyList<string>> ListAsync() => disk.ListAsync();

    public async ValueTask<IDiskFile> OpenAsync(string name) =>
        new AccountedFile(await disk.OpenAsync(name), account, use);

    public ValueTask RenameAsync(string from, string to) => disk.RenameAsync(from, to);

    public ValueTask DeleteAsync(string name) => account.FreeAsync(disk.DeleteAsync(name));

    public ValueTask FlushDirectoryAsync() => disk.FlushDirectoryAsync();

    private sealed class AccountedFile(IDiskFile file, DiskAccount account, DiskUse use) : IDiskFile
    {
        private readonly List<(long Offset, ReadOnlyMemory<byte> Data)> _waiting = [];

        public long Length { get; private set; } = file.Length;

        public ValueTask<int> ReadAsync(long offset, Memory<byte> destination) => file.ReadAsync(offset, destination);

        public void Write(long offset, ReadOnlyMemory<byte> data)
        {
            var growth = Math.Max(0, offset + data.Length - Length);
            Length += growth;
            if (_waiting.Count == 0 && (growth == 0 || account.TryTake(use, growth)))
                file.Write(offset, data);
            else
                _waiting.Add((offset, data));
        }

        public void SetLength(long length) => throw new NotSupportedException("Only writes take space.");

        public async ValueTask FlushAsync()
        {
            if (_waiting.Count > 0)
            {
                await account.TakeAsync(use, Length - file.Length);
                _waiting.ForEach(write => file.Write(write.Offset, write.Data));
                _waiting.Clear();
            }

            await file.FlushAsync();
        }

        public void Dispose() => file.Dispose();
    }
}
