using RaftKv.Platform;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>A disk that answers at once, and ignores all changes.</summary>
internal sealed class ReadOnlyDisk(IReadOnlyDictionary<string, SimFile> files) : IDisk
{
    public ValueTask<IReadOnlyList<string>> ListAsync() => new([.. files.Keys]);

    public ValueTask<IDiskFile> OpenAsync(string name) =>
        new(new ReadOnlyFile(files.GetValueOrDefault(name) ?? new SimFile(name)));

    public ValueTask RenameAsync(string from, string to) => default;

    public ValueTask DeleteAsync(string name) => default;

    public ValueTask FlushDirectoryAsync() => default;

    private sealed class ReadOnlyFile(SimFile file) : IDiskFile
    {
        public long Length => file.Length;

        public ValueTask<int> ReadAsync(long offset, Memory<byte> destination) =>
            new(file.Read(offset, destination.Span));

        public void Write(long offset, ReadOnlyMemory<byte> data)
        {
        }

        public void SetLength(long length)
        {
        }

        public ValueTask FlushAsync() => default;

        public void Dispose()
        {
        }
    }
}
