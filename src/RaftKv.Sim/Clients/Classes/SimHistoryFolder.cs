using RaftKv.Platform;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;

namespace RaftKv.Sim.Clients;

/// <summary>
/// The folder of a node's kept history. It lies beside the simulated disk, because a node must survive the failures of
/// this folder, but no failure of that disk.
/// </summary>
/// <param name="data">The node's directory.</param>
/// <param name="fails">Decides whether an operation fails.</param>
internal sealed class SimHistoryFolder(DataFiles data, Func<bool> fails) : IHistoryFolder
{
    private readonly SortedDictionary<string, byte[]> _files = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, byte[]> Files => _files;

    /// <summary>Judges what the node does with the folder; null: nothing does.</summary>
    public HistoryCheck? Check { get; init; }

    /// <summary>Opens the node's directory and this folder, as a tool does while the node runs.</summary>
    public (IDisk Data, IDisk History) OpenForReading() =>
        (new ReadOnlyFiles(data.DataNames, data.Read), new ReadOnlyFiles([.. _files.Keys], name => _files[name]));

    public Task<IReadOnlyList<(string Name, long Bytes)>> ListAsync() =>
        Task.FromResult<IReadOnlyList<(string, long)>>([.. _files.Select(file => (file.Key, (long)file.Value.Length))]);

    /// <remarks>This copies the file. The node deletes its own afterwards in any case.</remarks>
    public Task MoveInAsync(string name, string keptName)
    {
        if (data.IsHeld(name))
            return Task.FromException(data.RefuseDeletion(name));
        // A job may have deleted the file, which explains a gap.
        if (!data.Has(name))
            Check?.OperationFailed(isDeletion: false);
        if (Fails(isDeletion: false) || !data.Names.Contains(name))
            return Task.FromException(new IOException("no space left on device"));
        _files.Add(keptName, data.Read(name));
        Check?.Added(_files);
        return Task.CompletedTask;
    }

    public Task DeleteAsync(string keptName)
    {
        if (Fails(isDeletion: true))
            return Task.FromException(new IOException("input/output error"));
        Check?.Deleting(_files, keptName);
        _files.Remove(keptName);
        return Task.CompletedTask;
    }

    private bool Fails(bool isDeletion)
    {
        var hasFailed = fails();
        if (hasFailed)
            Check?.OperationFailed(isDeletion);
        return hasFailed;
    }

    /// <summary>Each attempt to write ends the run.</summary>
    internal sealed class ReadOnlyFiles(string[] names, Func<string, byte[]> read) : IDisk
    {
        public ValueTask<IReadOnlyList<string>> ListAsync() => new([.. names.Order(StringComparer.Ordinal)]);

        public ValueTask<IDiskFile> OpenAsync(string name) => new(new ReadOnlyFile(read(name)));

        public ValueTask RenameAsync(string from, string to) => throw new NotSupportedException();

        public ValueTask DeleteAsync(string name) => throw new NotSupportedException();

        public ValueTask FlushDirectoryAsync() => throw new NotSupportedException();
    }

    private sealed class ReadOnlyFile(byte[] bytes) : IDiskFile
    {
        public long Length => bytes.Length;

        public ValueTask<int> ReadAsync(long offset, Memory<byte> destination)
        {
            var rest = bytes.AsSpan((int)Math.Min(offset, bytes.Length));
            var count = Math.Min(rest.Length, destination.Length);
            rest[..count].CopyTo(destination.Span);
            return new(count);
        }

        public void Write(long offset, ReadOnlyMemory<byte> data) => throw new NotSupportedException();

        public void SetLength(long length) => throw new NotSupportedException();

        public ValueTask FlushAsync() => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
