using RaftKv.Platform;

namespace RaftKv.Client;

/// <summary>A directory in memory.</summary>
internal sealed class MemoryDisk : IDisk
{
    private readonly Dictionary<string, MemoryStream> _files = [];

    public ValueTask<IReadOnlyList<string>> ListAsync() => new([.. _files.Keys.Order(StringComparer.Ordinal)]);

    public ValueTask<IDiskFile> OpenAsync(string name)
    {
        _files.TryAdd(name, new MemoryStream());
        return new(new MemoryFile(_files[name]));
    }

    public ValueTask RenameAsync(string from, string to)
    {
        _files[to] = _files[from];
        return DeleteAsync(from);
    }

    public ValueTask DeleteAsync(string name)
    {
        _files.Remove(name);
        return default;
    }

    public async ValueTask FlushDirectoryAsync() => await Task.Yield();

    private sealed class MemoryFile(MemoryStream content) : IDiskFile
    {
        public long Length => content.Length;

        public ValueTask<int> ReadAsync(long offset, Memory<byte> destination)
        {
            content.Position = offset;
            return content.ReadAsync(destination);
        }

        public void Write(long offset, ReadOnlyMemory<byte> data)
        {
            content.Position = offset;
            content.Write(data.Span);
        }

        public void SetLength(long length) => content.SetLength(length);

        public async ValueTask FlushAsync() => await Task.Yield();

        public void Dispose()
        {
        }
    }
}
