using Microsoft.Win32.SafeHandles;
using RaftKv.Platform;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// A directory that belongs to the user and not to a node, for backups. It is not locked, and every operation ends
/// before its call returns. Only a command that has nothing else to do may use it.
/// </summary>
/// <param name="directory">The directory.</param>
/// <param name="isReadOnly">Whether to open files for reading only. They must exist.</param>
internal sealed class PlainFiles(string directory, bool isReadOnly) : IDisk
{
    private readonly DataPaths _paths = new(directory, directory);

    private PlainFiles(DataPaths paths, bool isReadOnly)
        : this(paths.Data, isReadOnly) => _paths = paths;

    /// <summary>Opens the data directory of a stopped node, whose log may be elsewhere.</summary>
    /// <exception cref="IOException">The directory of the log is missing, empty or another node's.</exception>
    public static PlainFiles OfNode(string directory, bool isReadOnly) => new(DataPaths.Open(directory), isReadOnly);

    /// <summary>Opens the directory of an existing file for reading.</summary>
    public static PlainFiles Of(string path, out string name)
    {
        path = Path.GetFullPath(path);
        name = Path.GetFileName(path);
        return new PlainFiles(Path.GetDirectoryName(path) ?? path, isReadOnly: true);
    }

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<string>> ListAsync() => new(_paths.List());

    /// <inheritdoc/>
    public ValueTask<IDiskFile> OpenAsync(string name)
    {
        var path = new SegmentLinks(_paths.Log).Find(_paths.Of(name));
        var handle = HeldFiles.Open(() => isReadOnly ? OpenForReading(path) : OpenForWriting(path));
        return new(new PlainFile(path, handle));
    }

    /// <inheritdoc/>
    public ValueTask RenameAsync(string from, string to)
    {
        HeldFiles.Rename(_paths.Of(from), _paths.Of(to));
        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    public ValueTask DeleteAsync(string name)
    {
        HeldFiles.Delete(_paths.Of(name));
        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    public ValueTask FlushDirectoryAsync()
    {
        _paths.Flush();
        return ValueTask.CompletedTask;
    }

    private static SafeFileHandle OpenForReading(string path) =>
        File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

    private static SafeFileHandle OpenForWriting(string path)
    {
        PrivateFiles.Prepare(path);
        return File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.Read | FileShare.Delete);
    }

    private sealed class PlainFile(string path, SafeFileHandle handle) : IDiskFile
    {
        public long Length => RandomAccess.GetLength(handle);

        public ValueTask<int> ReadAsync(long offset, Memory<byte> destination)
        {
            var total = 0;
            for (var read = -1; read != 0 && total < destination.Length; total += read)
                read = RandomAccess.Read(handle, destination.Span[total..], offset + total);
            return new(total);
        }

        public void Write(long offset, ReadOnlyMemory<byte> data) => RandomAccess.Write(handle, data.Span, offset);

        public void SetLength(long length) => RandomAccess.SetLength(handle, length);

        public ValueTask FlushAsync()
        {
            UnixFile.Flush(handle, path);
            return ValueTask.CompletedTask;
        }

        public void Dispose() => handle.Dispose();
    }
}
