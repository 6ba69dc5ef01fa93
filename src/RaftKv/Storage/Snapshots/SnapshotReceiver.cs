using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>
/// Collects the pieces of one snapshot in order on disk. It survives lost connections and changes of the leader: a new
/// sender of the same snapshot continues where the last one stopped. Pieces of other snapshots are refused.
/// </summary>
/// <param name="id">The snapshot.</param>
/// <param name="totalBytes">The number of bytes that are sent to a follower without a snapshot.</param>
/// <param name="files">The files of a <see cref="SnapshotChain"/>; <see langword="null"/>: a single one.</param>
internal sealed class SnapshotReceiver(SnapshotId id, long totalBytes, IReadOnlyList<SnapshotHeader>? files)
{
    // The current file and its offset in what is sent.
    private int _file;
    private long _start = (files?.Count ?? 0) * SnapshotHeader.Bytes;

    /// <summary>The offset of the next missing byte.</summary>
    public long NextOffset => _start + (Writer?.Length ?? 0);

    /// <summary>Whether all pieces have arrived.</summary>
    public bool IsComplete => NextOffset == totalBytes;

    /// <summary>The snapshot.</summary>
    public SnapshotId Id => id;

    /// <summary>The snapshot in the current file.</summary>
    public SnapshotId FileId => files?[_file].Id ?? id;

    /// <summary>The last file that is complete, or that was there before.</summary>
    public SnapshotFile? Last { get; private set; }

    /// <summary>The writer of the current file; <see langword="null"/> until its first piece has arrived.</summary>
    public SnapshotWriter? Writer { get; set; }

    /// <summary>The bytes that this reception has put on the disk, without those of the current file.</summary>
    public long CompletedBytes
    {
        get
        {
            var bytes = 0L;
            for (var file = Last; file is { IsProvisional: true }; file = file.Base)
                bytes += file.Header.FileBytes;
            return bytes;
        }
    }

    /// <summary>Whether the files build on a snapshot of this server, and so do not replace it.</summary>
    public bool ExtendsOwn
    {
        get
        {
            var file = Last;
            while (file is { IsProvisional: true })
                file = file.Base;
            return file is not null;
        }
    }

    /// <summary>Whether a piece is being stored.</summary>
    public bool IsStoring { get; set; }

    /// <summary>Whether all pieces of the current file have arrived.</summary>
    public bool IsFileComplete => Writer?.Length == FileBytes;

    /// <summary>Whether the current file is complete and has the content that the first sender announced.</summary>
    public bool IsFileIntact => Writer is { IsIntact: true }
        && (files is null || files[_file].ContentChecksum is var expected
            && (expected == 0 || expected == Writer.ContentChecksum));

    private long FileBytes => files?[_file].StreamBytes ?? totalBytes;

    /// <summary>Whether a piece belongs to this snapshot.</summary>
    public bool IsFor(SnapshotId snapshot, long bytes) => snapshot == id && bytes == totalBytes;

    /// <summary>Whether a piece is the next one.</summary>
    public bool Expects(long offset, int bytes) => offset == NextOffset && bytes <= totalBytes - offset;

    /// <summary>Whether a piece ends in the current file. Otherwise, its sender has other files.</summary>
    public bool Fits(int bytes) => bytes <= FileBytes - (Writer?.Length ?? 0);

    /// <summary>Continues with the next file.</summary>
    /// <param name="last">The current file.</param>
    public void Continue(SnapshotFile last)
    {
        _start += FileBytes;
        (Last, Writer, _file) = (last, null, _file + 1);
    }

    /// <summary>Continues after the newest file that this server has already.</summary>
    public void Skip(Func<SnapshotId, SnapshotFile?> find)
    {
        for (var newest = (files?.Count ?? 0) - 1; newest >= 0; newest--)
        {
            if (find(files![newest].Id) is not { } known)
                continue;
            while (_file <= newest)
                Continue(known);
            return;
        }
    }
}
