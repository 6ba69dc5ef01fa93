using System.Buffers;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// The snapshot files of one group: the snapshot that the log refers to with everything that it builds on, snapshots
/// that are being read, and for a while a newer one.
/// </summary>
internal sealed class SnapshotStore(IDisk disk, StorageOptions options, GroupLog log)
{
    private readonly SnapshotFiles _files = new();
    private readonly DiskAccount _account = options.Account ?? new(options.SegmentBytes);
    private readonly SnapshotReaders _readers = new(options.Sizes.FilesBehindReader);
    private SnapshotReceiver? _reception;
    private Task _completing = Task.CompletedTask;
    private long _temporaryFiles;

    // The snapshot that this node has begun last, and its writer while it is a full one in progress.
    private SnapshotId _ownId;
    private SnapshotWriter? _unfinished;

    // The snapshot that needs all files. While it is in force, no flush has to look for obsolete ones.
    private SnapshotId? _needsAllFiles;

    /// <summary>Whether <see cref="DeleteObsoleteAsync"/> has work to do.</summary>
    public bool HasObsolete => HasObsoleteReception || Obsolete() is not null;

    /// <inheritdoc cref="SnapshotFiles.Newest"/>
    public SnapshotFile? Newest => _files.Newest;

    /// <inheritdoc cref="SnapshotFiles.NewestFull"/>
    public SnapshotFile? NewestFull => _files.NewestFull;

    /// <summary>The disk space of the files.</summary>
    public DiskShare Share => new()
    {
        ChainBytes = _files.ChainBytes,
        UnfinishedBytes = _unfinished?.Length ?? 0,
        SpareBytes = _files.Bytes - _files.ChainBytes - (_reception?.CompletedBytes ?? 0),
        ReplacedBytes = _files.BytesIfReplaced(InForce),
        ReceivedBytes = (_reception?.CompletedBytes ?? 0) + (_reception?.Writer?.Length ?? 0),
    };

    /// <summary>Whether a snapshot is durable.</summary>
    public bool Contains(SnapshotId id) => Find(id) is not null;

    /// <summary>
    /// Whether the next snapshot may contain only the changes since this one. It may not if the state is small, or if a
    /// start would read much more than the whole state.
    /// </summary>
    /// <param name="id">The snapshot.</param>
    /// <param name="isCatchingUp">Whether to allow more files, because a whole state would hold the replica up.</param>
    public bool CanExtend(SnapshotId id, bool isCatchingUp)
    {
        if (Newest is null || Newest.Id != id)
            return false;
        var chain = new SnapshotChain(Newest);
        var fullBytes = chain.Files[0].StreamBytes;
        var mostFiles = options.Sizes.FilesOfChanges * (isCatchingUp ? 2 : 1);
        return fullBytes > options.Sizes.ChunksOfSmallState * options.SnapshotChunkBytes
            && chain.Files.Count <= mostFiles && chain.StreamBytes <= 2 * fullBytes;
    }

    /// <summary>Opens the snapshot that the log refers to and deletes all others.</summary>
    /// <param name="found">The names of the group's snapshots, in ordinal order.</param>
    /// <exception cref="CorruptStorageException">The snapshot is missing or damaged.</exception>
    public async Task RecoverAsync(IReadOnlyList<string> found)
    {
        if (InForce != SnapshotId.None)
        {
            var newest = await OpenAsync(InForce.Index, "the log refers to this snapshot");
            for (var file = newest; !file.IsFull; file = file.Base)
                file.Base = await OpenAsync(file.Header.Base, $"{file.Name} contains only the changes since then");
            _files.MeasureChain();
        }

        foreach (var other in found)
        {
            if (!_files.All.Any(file => file.Name == other))
                await disk.DeleteAsync(other);
        }

        async Task<SnapshotFile> OpenAsync(LogIndex index, string evidence)
        {
            var file = await SnapshotFile.OpenAsync(disk, log.Id, index, found)
                ?? throw CorruptStorageException.Missing(
                    SnapshotHeader.FileName(log.Id, index == InForce.Index ? InForce : new(index, default)), evidence);
            Add(file);
            return file;
        }
    }

    /// <summary>Makes a snapshot durable, unless it is already durable or older than the current one.</summary>
    /// <returns>The length of the content in bytes; <see langword="null"/> if nothing was written.</returns>
    /// <exception cref="DiskFullException">The node's disk has no room for it.</exception>
    public async ValueTask<long?> SaveAsync(
        SnapshotId id, ISnapshotCut cut, Func<Task> takeTurn, bool isChanges, bool isOptional)
    {
        var since = isChanges ? Newest : null;
        _ownId = id;
        if (Find(id) is { IsProvisional: true } received)
            _files.Adopt(received);
        if (!IsWanted(id, !isChanges))
            return null;
        var use = isChanges ? DiskUse.Changes : isOptional ? DiskUse.OptionalSnapshot : DiskUse.Snapshot;
        SnapshotWriter? writer = null;
        long? bytes;
        try
        {
            writer = await CreateAsync(id, since, use);
            _unfinished = isChanges ? null : writer;
            bytes = await WriteAsync(writer, cut, takeTurn);
            if (bytes is not null)
                await writer.SealAsync();
        }
        catch (Exception failure) when (IsLackOfRoom(failure))
        {
            _unfinished = null;
            if (writer is not null)
                await writer.DiscardAsync();
            throw new DiskFullException(failure.Message);
        }

        if (bytes is null)
            await writer.DiscardAsync();
        else
            await CompleteAsync(writer, isProvisional: false);
        _unfinished = null;
        return bytes;
    }

    /// <summary>Keeps no snapshot any more for a reader that has given up; see <see cref="ReadAsync"/>.</summary>
    public void ForgetReaders(Func<NodeId, bool> hasLeft) => _readers.Forget(hasLeft);

    /// <inheritdoc cref="SnapshotReaders.Renew"/>
    public void RenewReaders(Func<NodeId, bool> isReading) => _readers.Renew(isReading);

    /// <summary>Whether a reader keeps a file from before this entry.</summary>
    public bool HasReaderBefore(LogIndex index) =>
        ReadFiles.Any(file => new SnapshotChain(file).Files[0].Id.Index < index);

    /// <summary>Stores a received piece. Only one call may run at a time.</summary>
    /// <exception cref="DiskFullException">The rest has no room on the node's disk, so it is given up.</exception>
    public async ValueTask<SnapshotReceipt> StoreChunkAsync(
        SnapshotId id, long offset, long totalBytes, ReadOnlyMemory<byte> data, long keptBytes, bool canFold)
    {
        if (Find(id) is { IsProvisional: true } received)
            _files.Adopt(received);
        if (!IsWanted(id))
            return Contains(id) ? new SnapshotReceipt(totalBytes, true) : default;
        SnapshotWriter? abandoned = null;
        if (_reception is not { } reception || !reception.IsFor(id, totalBytes))
        {
            if (offset != 0)
                return default;
            abandoned = _reception?.Writer;
            var files = SnapshotChain.ReadHead(data.Span, id, totalBytes);
            _reception = reception = new SnapshotReceiver(id, totalBytes, files);
            reception.Skip(Find);
        }

        bool isStored;
        reception.IsStoring = true;
        try
        {
            if (abandoned is not null)
                await abandoned.DiscardAsync();
            // The header has taken its room with the first piece.
            var headerBytes = reception.Writer is null ? 0 : SnapshotHeader.Bytes;
            var restBytes = totalBytes - reception.NextOffset;
            // Changes replace no file here, and the state may grow by their length.
            if (canFold && reception.ExtendsOwn)
                keptBytes = _account.Balance.Files.NextBytes + restBytes;
            await RequireRoomAsync(restBytes, keptBytes - headerBytes);
            if (!reception.Expects(offset, data.Length))
                return new SnapshotReceipt(reception.NextOffset, false);
            isStored = await StoreAsync(reception, data);
        }
        catch (Exception failure) when (IsLackOfRoom(failure) && !_completing.IsFaulted)
        {
            await StopReceivingAsync();
            throw new DiskFullException(failure.Message);
        }
        finally
        {
            reception.IsStoring = false;
        }

        if (isStored && !reception.IsComplete)
            return new SnapshotReceipt(reception.NextOffset, false);
        // If the pieces do not fit together, for example because two senders had different snapshots, start over.
        await StopReceivingAsync();
        return isStored ? new SnapshotReceipt(totalBytes, Contains(id)) : default;
    }

    /// <summary>
    /// Reads a piece of the given snapshot to send. If that is gone, it reads the newest one from the beginning.
    /// </summary>
    /// <param name="reader">The follower; none: a client, which gets a whole state in a single file.</param>
    /// <param name="id">The snapshot.</param>
    /// <param name="offset">The offset of the piece.</param>
    public async ValueTask<SnapshotChunk> ReadAsync(NodeId reader, SnapshotId id, long offset)
    {
        var file = _readers.Find(reader, id)
            ?? (reader == NodeId.None ? (Find(id) is { IsFull: true } full ? full : NewestFull)
                : Find(id) ?? Newest)
            ?? throw new InvariantViolationException("snapshot", "asked for a piece, but none is stored");
        var chain = new SnapshotChain(file);
        if (file.Id != id || offset < 0 || offset > chain.TotalBytes)
            offset = 0;
        _readers.Reads(reader, file);
        var chunk = new SnapshotChunk(
            file.Id, offset, chain.TotalBytes, await chain.ReadAsync(offset, options.SnapshotChunkBytes));
        if (chunk.Offset + chunk.Data.Length == chunk.TotalBytes)
            _readers.Ends(reader);
        return chunk;
    }

    /// <summary>A durable snapshot with everything that it builds on.</summary>
    public SnapshotChain ChainOf(SnapshotId id) =>
        new(Find(id) ?? throw new InvariantViolationException("snapshot", $"{id} is not stored"));

    /// <summary>Passes a snapshot's content to a state machine.</summary>
    public ValueTask RestoreAsync(SnapshotId id, ISnapshotRestore restore) =>
        ChainOf(id).RestoreAsync(restore, options.Progress);

    /// <summary>
    /// Deletes snapshots that are no longer needed, including partly received ones. A snapshot that is being sent may
    /// stay. Otherwise a slow follower might never receive a complete one, because the next would always replace it.
    /// </summary>
    public async ValueTask DeleteObsoleteAsync()
    {
        // If this follower has caught up through log entries, it no longer needs the rest of the snapshot.
        if (HasObsoleteReception)
            await StopReceivingAsync();
        while (Obsolete() is { } obsolete)
        {
            _files.Remove(obsolete);
            obsolete.Dispose();
            await _account.FreeAsync(disk.DeleteAsync(obsolete.Name), obsolete.Header.FileBytes);
        }
    }

    /// <summary>Deletes the files that only a client, a follower or a reception needs. Those begin again.</summary>
    public async ValueTask DeleteSpareAsync(SpareFiles files)
    {
        if (files is SpareFiles.Backups or SpareFiles.Transfers)
            _readers.Forget(reader => files == SpareFiles.Transfers || reader == NodeId.None);
        if (files == SpareFiles.Receptions && _reception is { IsStoring: false })
            await StopReceivingAsync();
        await DeleteObsoleteAsync();
    }

    /// <summary>The current snapshot, to which the durable log refers. Older snapshots are no longer needed.</summary>
    private SnapshotId InForce => log.Durable.Snapshot;

    private IEnumerable<SnapshotFile> ReadFiles => _readers.Files.Concat(_files.All.Where(file => file.Borrowers > 0));

    private bool HasObsoleteReception => _reception is { IsStoring: false } && !IsWanted(_reception.Id);

    private SnapshotFile? Obsolete()
    {
        if (_needsAllFiles == InForce)
            return null;
        foreach (var file in _files.All)
            file.IsNeeded = false;
        Keep(Find(InForce));
        if (_files.All.All(file => file.IsNeeded))
            _needsAllFiles = InForce;
        Keep(_reception?.Last);
        Keep(_reception?.Writer is { } completing ? Find(completing.Id) : null);
        foreach (var file in ReadFiles)
            Keep(file);
        foreach (var file in _files.All)
        {
            if (file.Id.Index > InForce.Index && !file.IsProvisional)
                Keep(file);
        }

        // The newest goes first. A reception may begin between two deletions, and builds on any file that is left.
        return _files.All.Where(file => !file.IsNeeded).MaxBy(file => file.Id.Index);

        static void Keep(SnapshotFile? file)
        {
            for (; file is { IsNeeded: false }; file = file.Base)
                file.IsNeeded = true;
        }
    }

    /// <summary>
    /// Whether to store a snapshot. A whole state may replace the changes that lead to the same state.
    /// </summary>
    private bool IsWanted(SnapshotId id, bool isFull = false) => Find(id) is { } file
        ? isFull && !file.IsFull && id.Index >= InForce.Index
        : id.Index > InForce.Index;

    private Task<SnapshotWriter> CreateAsync(SnapshotId id, SnapshotFile? since, DiskUse use)
    {
        var name = $"{SnapshotHeader.FileName(log.Id, id)}.{++_temporaryFiles}{TemporaryFiles.Suffix}";
        return SnapshotWriter.CreateAsync(
            _account.Limit(disk, use), name, log.Id, id, options.SnapshotChunkBytes, since, options.Sizes);
    }

    /// <returns>The length of the content; <see langword="null"/> if the snapshot is no longer wanted.</returns>
    private async ValueTask<long?> WriteAsync(SnapshotWriter writer, ISnapshotCut cut, Func<Task> takeTurn)
    {
        var piece = new ArrayBufferWriter<byte>();
        for (var more = true; more;)
        {
            piece.ResetWrittenCount();
            more = cut.WriteNext(piece);
            await writer.WriteAsync(piece.WrittenMemory);
            await takeTurn();
            if (!IsWanted(writer.Id, isFull: writer.Base is null))
                return null;
        }

        var bytes = writer.Length;
        await writer.EndContentAsync();
        return bytes;
    }

    private bool IsLackOfRoom(Exception failure) => _account.IsOfNode && DiskFullException.IsCauseOf(failure);

    private ValueTask RequireRoomAsync(long streamBytes, long keptBytes)
    {
        var contentBytes = Math.Min(streamBytes, DiskBalance.Unknown);
        var fileBytes = SnapshotHeader.FileBytesFor(contentBytes, options.SnapshotChunkBytes);
        return _account.IsOfNode ? _account.RequireRoomAsync(DiskUse.Reception, fileBytes + keptBytes) : default;
    }

    /// <returns>Whether the piece fits to the others.</returns>
    private async ValueTask<bool> StoreAsync(SnapshotReceiver reception, ReadOnlyMemory<byte> data)
    {
        if (!reception.Fits(data.Length))
            return false;
        reception.Writer ??= await CreateAsync(reception.FileId, reception.Last, DiskUse.Reception);
        await reception.Writer.WriteAsync(data);
        if (!reception.IsFileComplete)
            return true;
        if (!reception.IsFileIntact)
            return false;
        await reception.Writer.SealAsync();
        reception.Continue(await CompleteAsync(reception.Writer, isProvisional: reception.FileId != reception.Id));
        return true;
    }

    /// <summary>
    /// Completes one file at a time, because the same snapshot may be received and taken at the same time. The first
    /// one stays, because it may be in use.
    /// </summary>
    private Task<SnapshotFile> CompleteAsync(SnapshotWriter writer, bool isProvisional)
    {
        var completion = CompleteNextAsync(_completing);
        _completing = completion;
        return completion;

        async Task<SnapshotFile> CompleteNextAsync(Task before)
        {
            await before;
            if (Find(writer.Id) is { } same && (same.IsFull || writer.Base is not null))
            {
                if (!isProvisional)
                    _files.Adopt(same);
                await writer.DiscardAsync();
                return same;
            }

            var file = await writer.CompleteAsync(
                SnapshotHeader.FileName(log.Id, writer.Id, isChanges: writer.Base is not null));
            file.IsProvisional = isProvisional && file.Id != _ownId;
            Add(file);
            return file;
        }
    }

    private void Add(SnapshotFile file)
    {
        _files.Add(file);
        _needsAllFiles = null;
        _readers.Added();
    }

    private async ValueTask StopReceivingAsync()
    {
        var writer = _reception?.Writer;
        _reception = null;
        if (writer is not null)
            await writer.DiscardAsync();
    }

    private SnapshotFile? Find(SnapshotId id) => _files.Find(id);
}
