using System.Buffers;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Takes a replica's snapshots, and reads them for backups. While one is saved, it also keeps the log from outgrowing
/// its memory. The work runs on the loop between turns, and its results become inputs of the core.
/// </summary>
internal sealed class ReplicaSnapshots<TResult>(
    IReplicaLoop replica, Raft raft, IReplicaMachine<TResult> machine, Persister persister, ReplicaOptions options,
    ReplicaNotices notices, LogSpill spill, SnapshotSpace space, SnapshotId recovered, Func<long> now)
{
    /// <summary>
    /// The part of the log's limit that a full snapshot releases as it proceeds. It begins with half of the log and the
    /// trailing entries, so about this part is free.
    /// </summary>
    private const int PacedPartOfLog = 3;

    /// <summary>The log may be so much longer while a snapshot waits for space, to let deletions pass.</summary>
    private const double WaitingLogFactor = 1.4;

    /// <summary>A client that asks for no chunk of its backup for so long has given up.</summary>
    private const long BackupSilenceTicks = TimeSpan.TicksPerMinute;

    private readonly CompactionPolicy _compaction = new(options);

    /// <summary>The snapshot that the state machine has cut or restored last, whether it was stored or not.</summary>
    private SnapshotId _lastCut = recovered;
    private long _clientReadAt;
    private MemorySnapshot<TResult>? _inMemory;
    private bool _isPreparingForClient;

    // Why the snapshot that a client has asked for has no room. The client learns it with its next request.
    private (LogIndex Wanted, long At, string Reason)? _refusal;

    // The full snapshot that is being saved, and the sizes of the state and the log at its beginning.
    private (ReplicaCut Cut, long StateBytes, long LogBytes)? _fullSave;

    public PacedProposals Paced { get; } = new(replica, options.Raft.MaxUncommittedBytes);

    public FirstCatchUp CatchUp { get; } = new(replica, raft);

    /// <summary>A restore neither reads nor ends before this task. The simulator sets it.</summary>
    public Func<Task> Delay { get; set; } = () => Task.CompletedTask;

    /// <summary>Whether a snapshot of this replica's state is on its way to the disk.</summary>
    public bool IsSaving { get; private set; }

    /// <summary>Whether that snapshot is full on request. The node itself needs no such snapshot.</summary>
    public bool IsSavingOptional { get; private set; }

    /// <summary>How many of those have had no room.</summary>
    public int GivenUp { get; private set; }

    /// <summary>The length of the full snapshot that is being saved, if it is due and seems to fit.</summary>
    public long ClaimedBytes { get; private set; }

    /// <summary>How many snapshots and measurements have begun. Several in a row may cut the same entry.</summary>
    public int SavesBegun { get; private set; }

    /// <summary>The snapshot that was begun or restored last, unless it was given up.</summary>
    public SnapshotId LastCut => _lastCut;

    /// <summary>
    /// Whether the leader must accept no command, because its log could use up the memory before the snapshot is saved
    /// that shortens it.
    /// </summary>
    public bool IsLogTooLong => IsSaving
        ? LogBytes >= PacedLimit(MaxLogBytes, MaxLogBytes / PacedPartOfLog)
        : space.IsWaiting && LogBytes >= WaitingLogFactor * MaxLogBytes;

    /// <summary>Whether commands wait for the next steps of a full snapshot. Those then start a turn.</summary>
    public bool PacesCommands => _fullSave is not null && raft.Role == Role.Leader && IsLogTooLong;

    /// <summary>
    /// Whether a follower must accept no entries until it has saved, restored or applied what fills its log. It allows
    /// a quarter more than the leader, so that the leader usually stops first. That costs less than sending again.
    /// </summary>
    public bool RefusesEntries => IsSaving || replica.State.IsRestoring || replica.Applied < raft.CommitIndex
        ? LogBytes >= PacedLimit(1.25 * MaxLogBytes, MaxLogBytes / 4)
        : space.IsWaiting && LogBytes >= 1.25 * WaitingLogFactor * MaxLogBytes;

    /// <summary>The approximate memory of the log.</summary>
    public long LogBytes => CompactionPolicy.MemoryOf(raft.Log);

    /// <inheritdoc cref="ReplicaOptions.MaxLogBytes"/>
    public long MaxLogBytes => options.MaxLogBytes;

    /// <summary>The length of the newest durable snapshot with everything that it builds on.</summary>
    public long NewestBytes => persister.NewestSnapshot is { } file ? new SnapshotChain(file).StreamBytes : 0;

    /// <summary>The length of the newest durable snapshot that has the whole state.</summary>
    public long NewestFullBytes => persister.NewestFullSnapshot?.StreamBytes ?? 0;

    /// <summary>The newest durable snapshot, whether the log refers to it or not.</summary>
    public SnapshotId Newest => persister.NewestSnapshot?.Id ?? SnapshotId.None;

    /// <inheritdoc cref="Persister.SnapshotInForce"/>
    public SnapshotId InForce => persister.SnapshotInForce;

    /// <summary>Whether the next routine snapshot needs room only for the changes.</summary>
    public bool CanSaveChanges => machine.CanCutChanges && persister.CanExtend(_lastCut, CatchUp.IsRunning);

    /// <summary>
    /// Whether the disk lets a due snapshot begin. A tight one first needs the room of the files that the last snapshot
    /// has replaced, and those stay until the log refers to it.
    /// </summary>
    public bool HasDiskForNext => space.MayTry && (raft.Snapshot == InForce || persister.Account.IsAmple);

    private SnapshotId AppliedId => new(replica.Applied, raft.Log.TermAt(replica.Applied));

    /// <summary>Notes that the leader's snapshot has replaced the state. Later snapshots build on it.</summary>
    public void NoteInstalled(SnapshotId snapshot)
    {
        _lastCut = snapshot;
        _compaction.Restart();
        space.Installed();
    }

    /// <summary>Counts an entry that was just applied, and says whether a snapshot is due.</summary>
    public bool CountApplied(in LogEntry entry) =>
        _compaction.Applied(entry, machine.StateBytes, machine.CanCutChanges, replica.Owner.IsMemoryShort)
        || replica.Owner.WantsSnapshot;

    /// <summary>Begins a snapshot that is due, if it can be saved now. The state ends at this entry.</summary>
    public bool TryTake(in LogEntry entry)
    {
        if (IsSaving || !HasDiskForNext || (replica.Owner.KeepsLog && LogBytes < options.MaxLogBytes / 2))
            return false;
        _compaction.Restart();
        _ = TakeSnapshotAsync(new SnapshotId(entry.Index, entry.Term));
        return true;
    }

    /// <summary>Begins a snapshot of all applied entries. No other snapshot may be in progress.</summary>
    public void TakeNow(bool mustBeFull = false) => _ = TakeSnapshotAsync(AppliedId, mustBeFull);

    /// <summary>Takes a full snapshot that the node can do without, after the one that is in progress.</summary>
    /// <exception cref="DiskFullException">The disk has no room for it.</exception>
    public async Task TakeOptionalAsync()
    {
        try
        {
            await persister.Account.MeasureAsync();
            var estimate = space.NextBytes;
            if (estimate + (estimate / 4) > persister.Account.Balance.RoomFor(DiskUse.OptionalSnapshot))
                await WhenIdleAsync(RequireRoomAsync);
            await WhenIdleAsync(() => TakeSnapshotAsync(AppliedId, mustBeFull: true, isOptional: true));
        }
        catch (Exception full) when (DiskFullException.IsCauseOf(full))
        {
            GivenUp++;
            throw new DiskFullException(full.Message);
        }
    }

    /// <summary>Lets the snapshots go that were kept for an abandoned transfer or backup.</summary>
    public void ForgetIdleReaders() => persister.ForgetSnapshotReaders(reader => reader == NodeId.None
        ? now() - _clientReadAt > BackupSilenceTicks
        : raft.OldestSnapshotInTransfer is null);

    /// <inheritdoc cref="SnapshotStore.HasReaderBefore"/>
    public bool HasReaderBefore(LogIndex index) => persister.HasSnapshotReaderBefore(index);

    /// <inheritdoc cref="IReplica.ReadSnapshotAsync"/>
    public async Task<InstallSnapshot?> ReadForClientAsync(SnapshotRequest request)
    {
        var (snapshot, offset, _) = request;
        if (replica.IsStopped || replica.State.IsRestoring)
            return null;
        if (raft.IsWithdrawn)
        {
            _inMemory ??= new(replica, raft, machine, persister.ChunkBytes);
            return IsSaving ? null : await _inMemory.ReadAsync(snapshot, offset);
        }

        if ((persister.NewestFullSnapshot?.Id.Index ?? LogIndex.Zero) < snapshot.Index)
        {
            ThrowIfRefused(snapshot.Index);
            // The snapshot goes to the disk first. Otherwise a slow client would keep the state frozen.
            if (!IsSaving && !_isPreparingForClient && replica.Applied >= snapshot.Index)
                replica.Background.Run(_ => PrepareForClientAsync(snapshot.Index));
            return null;
        }

        try
        {
            Moments.Reach(Moment.SnapshotReadByClient);
            _clientReadAt = now();
            var chunk = await persister.ReadSnapshotAsync(snapshot, offset);
            return new InstallSnapshot(chunk.Snapshot, chunk.Offset, chunk.TotalBytes, chunk.Data);
        }
        catch (Exception fault)
        {
            replica.Fail(fault);
            return null;
        }
    }

    private async Task PrepareForClientAsync(LogIndex wanted)
    {
        _isPreparingForClient = true;
        try
        {
            await TakeOptionalAsync();
        }
        catch (DiskFullException full)
        {
            // The snapshot may have ended early, so its own figure can be far too low.
            var reason = $"{full.Message}. The whole state has about {machine.StateBytes} bytes";
            _refusal = (wanted, now(), reason);
            notices.RefusesSnapshot(reason);
        }

        _isPreparingForClient = false;
    }

    /// <summary>A refusal counts once, because the operator may make room before the next attempt.</summary>
    private void ThrowIfRefused(LogIndex index)
    {
        if (_refusal is not var (wanted, at, reason) || index > wanted)
            return;
        _refusal = null;
        if (now() - at < BackupSilenceTicks)
            throw new DiskFullException(reason);
    }

    /// <summary>Runs a step of an optional snapshot as soon as the state can be cut.</summary>
    private async Task WhenIdleAsync(Func<Task> step)
    {
        while (!replica.IsStopped && (IsSaving || !replica.State.IsConsistent))
            await replica.NextTurn.WaitAsync();
        if (!replica.IsStopped && !raft.IsWithdrawn)
            await step();
    }

    /// <summary>
    /// Measures a full snapshot without writing it. A real attempt would fill the disk before it fails, and the
    /// node's other groups may need that room meanwhile.
    /// </summary>
    private async Task RequireRoomAsync()
    {
        if (!machine.CanCutChanges)
            return;
        IsSaving = IsSavingOptional = true;
        SavesBegun++;
        try
        {
            if (replica.Owner.CutOptional() is not { } state)
                return;
            using var cut = new ReplicaCut(raft.ConfigurationAt(replica.Applied), state);
            var piece = new ArrayBufferWriter<byte>();
            var bytes = 0L;
            for (var hasMore = true; hasMore && !replica.IsStopped; await Task.Yield())
            {
                piece.ResetWrittenCount();
                hasMore = cut.WriteNext(piece);
                bytes += piece.WrittenCount;
            }

            var fileBytes = SnapshotHeader.FileBytesFor(bytes, persister.ChunkBytes);
            if (!replica.IsStopped)
                await persister.Account.RequireRoomAsync(DiskUse.OptionalSnapshot, fileBytes);
        }
        finally
        {
            IsSaving = IsSavingOptional = false;
            replica.ScheduleTurn();
        }
    }

    /// <summary>
    /// Lowers a limit of the log while a full snapshot is saved, and raises it as the snapshot proceeds. Such a
    /// snapshot may take long. This way all writes slow down, instead of timing out at its end.
    /// </summary>
    private double PacedLimit(double limit, long mostPacedBytes)
    {
        if (_fullSave is not var (cut, stateBytes, logBytes))
            return limit;
        var unsaved = Math.Max(0, 1 - ((double)cut.WrittenBytes / stateBytes));
        var pacedBytes = Math.Clamp(limit - logBytes, 0, mostPacedBytes);
        return limit - (unsaved * pacedBytes);
    }

    private async Task EndStepAsync(ReplicaCut cut)
    {
        await cut.WaitAsync();
        if (!Paced.IsEmpty && !PacesCommands)
            replica.ScheduleTurn();
        await Task.Yield();
    }

    /// <summary>Lets the core drop the entries that a saved snapshot replaces.</summary>
    private async Task CompactAsync(SnapshotId snapshot)
    {
        var through = _compaction.LastEntryToDrop(
            snapshot.Index, raft.Log, raft.OldestSnapshotInTransfer, space.TrailingBytes);
        if (replica.Owner.LastObsolete <= snapshot.Index)
            through = LogIndex.Max(through, replica.Owner.LastObsolete);
        await spill.KeepAsync(through, Math.Max(machine.StateBytes, NewestBytes));
        if (!replica.IsStopped)
            replica.Enqueue(Input.SnapshotTaken(snapshot, through));
    }

    /// <summary>Makes a snapshot durable: the changes since the last one if possible, or the whole state.</summary>
    private async Task TakeSnapshotAsync(SnapshotId snapshot, bool mustBeFull = false, bool isOptional = false)
    {
        if (raft.IsWithdrawn)
            return;
        var isChanges = !mustBeFull && CanSaveChanges && space.AllowsChanges;
        if (!isChanges && !isOptional && space.IsHopeless)
        {
            space.Failed(isFull: true, writtenBytes: 0);
            return;
        }

        var wasSaving = IsSaving;
        IsSaving = true;
        IsSavingOptional = isOptional;
        SavesBegun++;
        Moments.Reach(Moment.SnapshotCut);
        var baseOfChanges = _lastCut;
        try
        {
            if (wasSaving || !replica.State.IsConsistent)
                throw new InvariantViolationException(
                    "one cut of a consistent state", $"{snapshot} at {replica.State.Stage}; saving: {wasSaving}");
            _lastCut = snapshot;
            var optional = isOptional ? replica.Owner.CutOptional() : null;
            // Any other cut lets the state machine forget its changes.
            if (optional is null)
                baseOfChanges = SnapshotId.None;
            var state = optional ?? machine.Cut(isChanges);
            using var cut = new ReplicaCut(raft.ConfigurationAt(snapshot.Index), state);
            if (!await replica.Owner.WaitUntilWritableAsync(state) || replica.IsStopped)
                return;
            var bytes = await SaveAsync(snapshot, cut, isChanges);
            if (replica.IsStopped)
                return;
            optional?.Confirm();
            // Nothing is written if the leader has sent this snapshot, or a later one is in force.
            if (bytes is not null)
                notices.SnapshotSaved(snapshot, bytes.Value);
            Moments.Reach(Moment.SnapshotSaved);
            if (snapshot.Index > raft.Snapshot.Index)
                await CompactAsync(snapshot);
            else if (bytes is not null)
                await persister.DeleteSpareSnapshotsAsync(SpareFiles.Obsolete);
        }
        catch (DiskFullException)
        {
            // The leader's snapshot may have replaced the state meanwhile.
            if (_lastCut == snapshot)
                _lastCut = baseOfChanges;
            if (isOptional)
                throw;
        }
        catch (Exception fault)
        {
            replica.Fail(fault);
        }
        finally
        {
            IsSaving = IsSavingOptional = false;
            _fullSave = null;
            replica.ScheduleTurn();
        }
    }

    /// <summary>Writes a cut, and records how much space it has taken or lacked.</summary>
    private async Task<long?> SaveAsync(SnapshotId snapshot, ReplicaCut cut, bool isChanges)
    {
        _fullSave = isChanges ? null : (cut, Math.Max(1, machine.StateBytes), LogBytes);
        ClaimedBytes = !isChanges && !IsSavingOptional && space.Fits ? space.NextBytes : 0;
        persister.RenewSnapshotReaders(raft.IsReceivingSnapshot);
        var logBytes = space.Cut(raft.Log);
        try
        {
            var bytes = await persister.SaveSnapshotAsync(
                snapshot, cut, () => EndStepAsync(cut), isChanges, IsSavingOptional);
            var isNewState = !isChanges && bytes is not null;
            space.Saved(logBytes, isNewState ? SnapshotHeader.FileBytesFor(bytes!.Value, persister.ChunkBytes) : null);
            return bytes;
        }
        catch (DiskFullException) when (!IsSavingOptional)
        {
            space.Failed(!isChanges, cut.WrittenBytes);
            throw;
        }
        finally
        {
            ClaimedBytes = 0;
        }
    }
}
