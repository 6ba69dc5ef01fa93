using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>
/// A snapshot with everything that it builds on: the file with a whole state, and the files with the changes since
/// then.
/// </summary>
/// <remarks>
/// A whole state is sent to followers as the stream of its file. If there are changes, the headers of all files come
/// first, and then their streams, oldest first. So a follower sees which of them it lacks.
/// </remarks>
internal sealed class SnapshotChain
{
    private readonly List<SnapshotFile> _files = [];

    public SnapshotChain(SnapshotFile newest)
    {
        for (var file = newest; file is not null; file = file.Base)
            _files.Insert(0, file);
    }

    /// <summary>The files, oldest first.</summary>
    public IReadOnlyList<SnapshotFile> Files => _files;

    /// <summary>The length of all streams without the headers.</summary>
    public long StreamBytes => _files.Sum(file => file.StreamBytes);

    /// <summary>The number of bytes that are sent to a follower without a snapshot.</summary>
    public long TotalBytes => HeadBytes + StreamBytes;

    private int HeadBytes => _files.Count > 1 ? _files.Count * SnapshotHeader.Bytes : 0;

    /// <summary>
    /// Reads the headers in the first piece of a snapshot; <see langword="null"/> if it begins without, or if they do
    /// not describe the snapshot.
    /// </summary>
    public static IReadOnlyList<SnapshotHeader>? ReadHead(ReadOnlySpan<byte> piece, SnapshotId id, long totalBytes)
    {
        var headers = new List<SnapshotHeader>();
        var (index, bytes) = (LogIndex.Zero, (long)piece.Length);
        try
        {
            for (; SnapshotHeader.IsHeader(piece); piece = piece[SnapshotHeader.Bytes..])
            {
                var header = SnapshotHeader.Decode(piece, "a received snapshot");
                if (header.Base != index || header.StreamBytes > totalBytes)
                    return null;
                headers.Add(header);
                (index, bytes) = (header.Id.Index, bytes + header.StreamBytes);
            }
        }
        catch (IOException)
        {
            return null;
        }

        return headers.Count > 1 && headers[^1].Id == id && piece.IsEmpty && bytes == totalBytes ? headers : null;
    }

    /// <summary>
    /// Reads verified bytes from <paramref name="offset"/> of what is sent. Returns nothing at the end.
    /// </summary>
    /// <param name="offset">The offset.</param>
    /// <param name="mostBytes">The most bytes to read. The headers are always read together.</param>
    public async ValueTask<ReadOnlyMemory<byte>> ReadAsync(long offset, int mostBytes)
    {
        if (offset < HeadBytes)
            return _files.SelectMany(file => file.Header.Encode()).Skip((int)offset).ToArray();
        offset -= HeadBytes;
        foreach (var file in _files)
        {
            if (offset >= file.StreamBytes)
            {
                offset -= file.StreamBytes;
                continue;
            }

            // The chunks of the file may be larger if it was written with other options.
            var data = await file.ReadAsync(offset);
            return data[..Math.Min(data.Length, mostBytes)];
        }

        return default;
    }

    /// <summary>Passes the content of all files to a state machine.</summary>
    /// <exception cref="InvalidDataException">The state machine cannot read the content.</exception>
    public async ValueTask RestoreAsync(ISnapshotRestore restore, ProgressLog? progress = null)
    {
        var totalBytes = StreamBytes;
        var earlierBytes = 0L;
        foreach (var file in _files)
        {
            if (!file.IsFull)
                restore.BeginChanges();
            await file.ReadContentAsync(restore, Report);
            earlierBytes += file.StreamBytes;
        }

        restore.Complete();

        void Report(long offset) => progress?.Report("loading a snapshot", earlierBytes + offset, totalBytes);
    }
}
