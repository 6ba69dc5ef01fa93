using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// The durable state of one group: its entries and hard state in the node's log, and the snapshot that replaces the
/// beginning of its log.
/// </summary>
internal sealed class Persister(NodeStorage node, GroupLog log, OpenDisk disk, SnapshotStore snapshots) : IDisposable
{
    private long _appendedToken;
    private bool _isAlone;

    /// <summary>Opens the storage of a node for a single group. It is closed with the group.</summary>
    /// <exception cref="IOException">See <see cref="NodeStorage.OpenAsync"/>.</exception>
    /// <exception cref="ArgumentException">An option or the identity is out of range.</exception>
    public static async Task<Recovered> OpenAsync(
        IDisk disk, StorageOptions options, StorageIdentity identity, FirstStart firstStart, GroupId group = default)
    {
        var node = await NodeStorage.OpenAsync(disk, options, identity, firstStart.IsAllowed);
        try
        {
            var recovered = await node.OpenGroupAsync(group, firstStart);
            recovered.Persister._isAlone = true;
            return recovered;
        }
        catch
        {
            node.Dispose();
            throw;
        }
    }

    /// <summary>Adds a write to the next <see cref="FlushAsync"/>. Does not touch the disk.</summary>
    /// <exception cref="InvariantViolationException">The write cannot follow the previous ones.</exception>
    public void Append(in StorageWrite write)
    {
        if (write.Kind is StorageWriteKind.Reset or StorageWriteKind.Compact && write.Snapshot != log.Durable.Snapshot
            && !snapshots.Contains(write.Snapshot))
            throw new InvariantViolationException("snapshot before its marker", $"{write.Snapshot} is not durable");
        if (write.Token <= _appendedToken)
            throw new InvariantViolationException("storage order", $"token {write.Token} after {_appendedToken}");
        node.Append(log, write);
        _appendedToken = write.Token;
    }

    /// <inheritdoc cref="StorageOptions.SnapshotChunkBytes"/>
    public int ChunkBytes => node.Options.SnapshotChunkBytes;

    /// <inheritdoc cref="NodeStorage.Account"/>
    public DiskAccount Account => node.Account;

    /// <inheritdoc cref="NodeStorage.WrittenLogBytes"/>
    public long WrittenLogBytes => node.WrittenLogBytes;

    /// <inheritdoc cref="NodeStorage.NeededLogBytes"/>
    public long NeededLogBytes => node.NeededLogBytes;

    /// <summary>This group's part of those.</summary>
    public long OwnLogBytes => log.EntryBytes;

    /// <summary>The number of the node's oldest segment if this group needs it; otherwise 0.</summary>
    public long HeldSegment => log.OldestSegment == node.OldestSegment ? log.OldestSegment : 0;

    /// <inheritdoc cref="SnapshotStore.Share"/>
    public DiskShare SnapshotShare => snapshots.Share;

    /// <inheritdoc cref="NodeStorage.Promises"/>
    public PromiseFile Promises => node.Promises;

    /// <summary>The compacted entries that the group keeps for followers.</summary>
    public SpillStore Spill { get; } = new(node.Account.Limit(disk, DiskUse.Spill), log.Id, node.Options.Sizes);

    /// <summary>The snapshot to which the durable log refers.</summary>
    public SnapshotId SnapshotInForce => log.Durable.Snapshot;

    /// <summary>The newest durable snapshot, whether the log refers to it or not.</summary>
    public SnapshotFile? NewestSnapshot => snapshots.Newest;

    /// <summary>The newest durable snapshot that is a single file with the whole state.</summary>
    public SnapshotFile? NewestFullSnapshot => snapshots.NewestFull;

    /// <summary>
    /// Called when the group must call <see cref="MoveAsync"/>. It need not happen at once: the log asks again.
    /// </summary>
    public Action? MoveWanted
    {
        set => log.MoveWanted = value;
    }

    /// <summary>
    /// Writes the entries after the snapshot again, and drops the others. So the group no longer needs old segments of
    /// the node's log.
    /// </summary>
    /// <param name="entries">All entries after the snapshot.</param>
    public Task MoveAsync(ReadOnlyMemory<LogEntry> entries) => node.MoveAsync(log, entries);

    /// <summary>Makes all earlier writes durable. The flush is shared with the other groups of the node.</summary>
    /// <returns>The token of the last durable write; 0 if there was none since the start.</returns>
    public async ValueTask<long> FlushAsync()
    {
        var token = _appendedToken;
        await node.FlushAsync();
        return token;
    }

    /// <summary>
    /// Does background work: deletes old files and prepares new segments. Call it after flushes, one call at a time.
    /// Flushes may run at the same time.
    /// </summary>
    public ValueTask MaintainAsync() =>
        snapshots.HasObsolete || node.NeedsMaintenance ? Watch(MaintainBothAsync) : ValueTask.CompletedTask;

    /// <summary>Prepares the next segment beside a <see cref="MaintainAsync"/> that is busy with deletions.</summary>
    public ValueTask PrepareSegmentAsync() => node.NeedsBlank ? Watch(node.PrepareSegmentAsync) : default;

    /// <summary>
    /// Makes a snapshot of this node's state machine durable. After that, a <see cref="StorageWriteKind.Compact"/>
    /// write may refer to it. The current snapshot stays until that write is durable. A snapshot older than the current
    /// one is ignored.
    /// </summary>
    /// <param name="id">The snapshot's id.</param>
    /// <param name="cut">The snapshot's content.</param>
    /// <param name="takeTurn">Lets the node's loop do other work between two pieces.</param>
    /// <param name="isChanges">
    /// Whether the content is what has changed since the newest snapshot. <see cref="CanExtend"/> must allow it.
    /// </param>
    /// <param name="isOptional">Whether the node can do without it.</param>
    /// <returns>The length of the content in bytes; <see langword="null"/> if the snapshot was ignored.</returns>
    /// <exception cref="DiskFullException">The node's disk has no room for it.</exception>
    public ValueTask<long?> SaveSnapshotAsync(
        SnapshotId id, ISnapshotCut cut, Func<Task> takeTurn, bool isChanges = false, bool isOptional = false) =>
        node.Watch(() => snapshots.SaveAsync(id, cut, takeTurn, isChanges, isOptional));

    /// <inheritdoc cref="SnapshotStore.ForgetReaders"/>
    public void ForgetSnapshotReaders(Func<NodeId, bool> hasLeft) => snapshots.ForgetReaders(hasLeft);

    /// <inheritdoc cref="SnapshotReaders.Renew"/>
    public void RenewSnapshotReaders(Func<NodeId, bool> isReading) => snapshots.RenewReaders(isReading);

    /// <inheritdoc cref="SnapshotStore.DeleteSpareAsync"/>
    public ValueTask DeleteSpareSnapshotsAsync(SpareFiles files) => Watch(() => snapshots.DeleteSpareAsync(files));

    /// <inheritdoc cref="SnapshotStore.HasReaderBefore"/>
    public bool HasSnapshotReaderBefore(LogIndex index) => snapshots.HasReaderBefore(index);

    /// <inheritdoc cref="SnapshotStore.CanExtend"/>
    public bool CanExtend(SnapshotId id, bool isCatchingUp = false) => snapshots.CanExtend(id, isCatchingUp);

    /// <summary>
    /// Stores a received piece of a snapshot. Pieces must arrive in order and belong to one snapshot. A piece at offset
    /// 0 of another snapshot starts over. Any other piece is not stored, and the result contains the expected offset.
    /// Only one call may run at a time. The rest of the snapshot must fit beside <c>keptBytes</c>. If this server
    /// <c>canFold</c> its chain, changes that extend it must also leave room for the next full snapshots.
    /// </summary>
    /// <exception cref="DiskFullException">The node's disk has no room for it.</exception>
    public ValueTask<SnapshotReceipt> StoreChunkAsync(
        SnapshotId id, long offset, long totalBytes, ReadOnlyMemory<byte> data, long keptBytes = 0,
        bool canFold = false) =>
        node.Watch(() => snapshots.StoreChunkAsync(id, offset, totalBytes, data, keptBytes, canFold));

    /// <summary>
    /// Reads a piece of a snapshot to send. If snapshot <paramref name="id"/> is gone, it reads the newest one from
    /// offset 0.
    /// </summary>
    /// <param name="id">The snapshot.</param>
    /// <param name="offset">The offset of the piece.</param>
    /// <param name="reader">The follower; none: a client, which gets a whole state in a single file.</param>
    /// <returns>1 to <see cref="StorageOptions.SnapshotChunkBytes"/> verified bytes; none at the end.</returns>
    public ValueTask<SnapshotChunk> ReadSnapshotAsync(SnapshotId id, long offset, NodeId reader = default) =>
        node.Watch(() => snapshots.ReadAsync(reader, id, offset));

    /// <inheritdoc cref="SnapshotStore.ChainOf"/>
    public SnapshotChain ChainOf(SnapshotId id) => snapshots.ChainOf(id);

    /// <summary>Verifies a durable snapshot and passes its content to a state machine in pieces.</summary>
    /// <exception cref="InvalidDataException">The state machine cannot read the content.</exception>
    public ValueTask RestoreSnapshotAsync(SnapshotId id, ISnapshotRestore restore) =>
        Watch(() => snapshots.RestoreAsync(id, restore));

    /// <summary>
    /// Closes the group's files. Operations in progress end soon with an <see cref="ObjectDisposedException"/>.
    /// </summary>
    public void Dispose()
    {
        disk.Dispose();
        if (_isAlone)
            node.Dispose();
    }

    private async ValueTask MaintainBothAsync()
    {
        await snapshots.DeleteObsoleteAsync();
        await node.MaintainAsync();
    }

    private async ValueTask Watch(Func<ValueTask> operation) => await node.Watch(async () =>
    {
        await operation();
        return true;
    });
}
