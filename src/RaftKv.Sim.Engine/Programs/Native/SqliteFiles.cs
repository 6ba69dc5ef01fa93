using System.Runtime.InteropServices;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The files that SQLite has opened in one process, on the simulated disk. Each is known by the address of its
/// <c>sqlite3_file</c>. The methods return a <see cref="SqliteResult"/>.
/// </summary>
internal sealed class SqliteFiles(ProgramProcess process, SqliteHeap heap)
{
    private readonly Dictionary<nint, (nint Descriptor, OpenFile File)> _open = [];
    private readonly Dictionary<SimFile, SqliteLocks> _locks = [];
    private int _temporaryFiles;

    private ProcessFiles Files => process.Files;

    /// <param name="file">The new file.</param>
    /// <param name="path">Its full path; null: a temporary file.</param>
    /// <param name="flags">SQLite's flags.</param>
    public int Open(nint file, string? path, int flags)
    {
        const int ReadAndWrite = 2, Create = 4, DeleteOnClose = 8;
        const int SystemCreate = 0x20;
        path ??= $"/tmp/sqlite-{++_temporaryFiles}";
        _ = Find(path);
        var descriptor = Files.Open(path, (flags & ReadAndWrite) | ((flags & Create) != 0 ? SystemCreate : 0));
        if (descriptor < 0)
            return SqliteResult.CannotOpen;
        var opened = Files.Find(descriptor)!;
        _open[file] = (descriptor, opened);
        if ((flags & DeleteOnClose) != 0)
        {
            opened.File.SetLength(0); // an earlier process may have left one of this name
            _ = Files.Delete(Files.NameOf(path));
        }

        return SqliteResult.Ok;
    }

    public int Close(nint file)
    {
        LocksOf(file).Unlock(file, SqliteLocks.Level.None);
        _open.Remove(file, out var closed);
        if (Files.Close(closed.Descriptor))
            process.FreeDescriptor(closed.Descriptor);
        return SqliteResult.Ok;
    }

    public bool Has(string path, bool countsEmptyFile) => Find(path) is { } file
        ? countsEmptyFile || file.Length > 0
        : Files.Tree.IsFolder(Files.NameOf(path));

    public int Delete(string path, bool flushesFolder) => Find(path) is null ? SqliteResult.NothingToDelete
        : Files.Delete(Files.NameOf(path)) < 0 ? SqliteResult.DeleteFailed
        : flushesFolder && Files.FlushNames() < 0 ? SqliteResult.FolderFlushFailed
        : SqliteResult.Ok;

    public int Read(nint file, long offset, Span<byte> bytes)
    {
        var count = Files.Read(_open[file].File, offset, bytes);
        if (count < 0)
            return SqliteResult.ReadFailed;
        bytes[count..].Clear();
        return count < bytes.Length ? SqliteResult.ShortRead : SqliteResult.Ok;
    }

    public int Write(nint file, long offset, ReadOnlySpan<byte> bytes) =>
        ResultOf(Files.Write(_open[file].File, offset, bytes), SqliteResult.WriteFailed);

    public int Truncate(nint file, long length) =>
        ResultOf(Files.SetLength(_open[file].File, length), SqliteResult.TruncateFailed);

    public int Flush(nint file) => ResultOf(Files.Flush(_open[file].File), SqliteResult.FlushFailed);

    public long LengthOf(nint file) => _open[file].File.File.Length;

    public SqliteLocks LocksOf(nint file) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_locks, _open[file].File.File, out _) ??= new SqliteLocks(heap);

    private static int ResultOf(int result, int failure) => result >= 0 ? SqliteResult.Ok
        : Marshal.GetLastPInvokeError() == SystemError.NoSpace ? SqliteResult.Full
        : failure;

    /// <summary>
    /// Returns a file of the simulated disk. A real file that the program came with is copied there first, once for
    /// each host.
    /// </summary>
    private SimFile? Find(string path)
    {
        var (tree, name) = (Files.Tree, Files.NameOf(path));
        tree.Adopt(name);
        return tree.Find(name);
    }
}
