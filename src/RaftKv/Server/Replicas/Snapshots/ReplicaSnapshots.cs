using System.Buffers;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Takes a replica's snapshots. The work runs on the loop between turns, and its results become inputs of the core.
/// </summary>
internal sealed class ReplicaSnapshots<TResult>(
    IReplicaLoop replica, Raft raft, IReplicaMachine<TResult> machine, Persister persister, ReplicaOptions options,
    ReplicaNotices notices, LogSpill spill, SnapshotSpace space, LogPacing pacing, SnapshotId recovered)
{
    /// <summary>The log outlasts empty snapshots until it has this part of its memory.</summary>
    private const int PartOfLogBesideEmpty = 4;

    private readonly CompactionPolicy _compaction = new(options);

    /// <summary>The snapshot that the state machine has cut or restored last, whether it was stored or not.</summary>
    private SnapshotId _lastCut = recovered;

    /// <summary>The last snapshot of which the core was told.</summary>
    private LogIndex _compacting;

    public FirstCatchUp CatchUp { get; } = new(replica, raft);

    /// <summary>A restore neither reads nor ends before this task. The simulator sets it.</summary>
    public Func<Task> Delay { get; set; } = () => Task.CompletedTask;

    public SaveState State { get; private set; }

    /// <summary>Whether the state is cut for a snapshot. There is one cut at a time.</summary>
    public bool IsSaving => State != SaveState.Idle;

    /// <summary>How many optional snapshots have had no room.</summary>
    public int GivenUp { get; private set; }

    /// <summary>In the state <see cref="SaveState.Full"/>, the snapshot's length if it seems to fit.</summary>
    public long ClaimedBytes { get; private set; }

    /// <summary>How many snapshots and measurements have begun. Several in a row may cut the same entry.</summary>
    public int SavesBegun { get; private set; }

    /// <summary>The snapshot that was begun or restored last, unless it was given up.</summary>
    public SnapshotId LastCut => _lastCut;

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
        // A user's writer that is not flushed gives an empty snapshot, but so may a state that is empty.
        var refusesEmpty = replica.Owner == machine.Owner
            && LogBytes < Math.Min(options.MaxLogBytes / PartOfLogBesideEmpty, options.SnapshotEveryBytes);
        _ = TakeSnapshotAsync(new SnapshotId(entry.Index, entry.Term), refusesEmpty: refusesEmpty);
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

    /// <summary>
    /// Replaces all applied entries by a durable snapshot, if that is possible. The log keeps none of them for
    /// followers, which would run them again.
    /// </summary>
    public async Task TakeLastAsync()
    {
        await WhenIdleAsync(() => replica.Owner.KeepsLog || replica.Applied <= raft.Snapshot.Index
            ? Task.CompletedTask
            : TakeSnapshotAsync(AppliedId, refusesEmpty: replica.Owner == machine.Owner, keepsTrail: false));
        while (!replica.IsStopped && !raft.IsWithdrawn
            && (_compacting > raft.Snapshot.Index || InForce != raft.Snapshot))
            await replica.NextTurn.WaitAsync();
    }

    /// <inheritdoc cref="SnapshotStore.HasReaderBefore"/>
    public bool HasReaderBefore(LogIndex index) => persister.HasSnapshotReaderBefore(index);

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
        State = SaveState.Measuring;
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
                await cut.WaitAsync();
            }

            var fileBytes = SnapshotHeader.FileBytesFor(bytes, persister.ChunkBytes);
            if (!replica.IsStopped)
                await persister.Account.RequireRoomAsync(DiskUse.OptionalSnapshot, fileBytes);
        }
        finally
        {
            State = SaveState.Idle;
            replica.ScheduleTurn();
        }
    }

    private async Task EndStepAsync(ReplicaCut cut)
    {
        await cut.WaitAsync();
        if (!pacing.Paced.IsEmpty && !pacing.PacesCommands)
            replica.ScheduleTurn();
        await Task.Yield();
    }

    /// <summary>Lets the core drop the entries that a saved snapshot replaces.</summary>
    private async Task CompactAsync(SnapshotId snapshot, bool keepsTrail)
    {
        var through = _compaction.LastEntryToDrop(
            snapshot.Index, raft.Log, raft.OldestSnapshotInTransfer, space.TrailingBytes);
        if (replica.Owner.LastObsolete <= snapshot.Index)
            through = LogIndex.Max(through, replica.Owner.LastObsolete);
        if (keepsTrail)
            await spill.KeepAsync(through, Math.Max(machine.StateBytes, NewestBytes));
        else
            through = snapshot.Index;
        _compacting = snapshot.Index;
        if (!replica.IsStopped)
            replica.Enqueue(Input.SnapshotTaken(snapshot, through));
    }

    /// <summary>Makes a snapshot durable: the changes since the last one if possible, or the whole state.</summary>
    private async Task TakeSnapshotAsync(
        SnapshotId snapshot, bool mustBeFull = false, bool isOptional = false, bool refusesEmpty = false,
        bool keepsTrail = true)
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
        State = isOptional ? SaveState.Optional : isChanges ? SaveState.Changes : SaveState.Full;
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
            if (refusesEmpty && !isChanges && await cut.IsEmptyAsync())
            {
                _lastCut = _lastCut == snapshot ? SnapshotId.None : _lastCut;
                notices.SnapshotIsEmpty(snapshot, keepsLog: true);
                return;
            }

            if (!await replica.Owner.WaitUntilWritableAsync(state) || replica.IsStopped)
                return;
            var bytes = await SaveAsync(snapshot, cut);
            if (replica.IsStopped)
                return;
            optional?.Confirm();
            // Nothing is written if the leader has sent this snapshot, or a later one is in force.
            if (bytes is not null)
                notices.SnapshotSaved(snapshot, bytes.Value);
            if (bytes is not null && !isChanges && cut.WrittenBytes == 0)
                notices.SnapshotIsEmpty(snapshot, keepsLog: false);
            Moments.Reach(Moment.SnapshotSaved);
            if (snapshot.Index > raft.Snapshot.Index)
                await CompactAsync(snapshot, keepsTrail);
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
            State = SaveState.Idle;
            pacing.FullSaveEnded();
            replica.ScheduleTurn();
        }
    }

    /// <summary>Writes a cut, and records how much space it has taken or lacked.</summary>
    private async Task<long?> SaveAsync(SnapshotId snapshot, ReplicaCut cut)
    {
        var isChanges = State == SaveState.Changes;
        var isOptional = State == SaveState.Optional;
        if (!isChanges)
            pacing.FullSaveBegan(cut, machine.StateBytes);
        ClaimedBytes = State == SaveState.Full && space.Fits ? space.NextBytes : 0;
        persister.RenewSnapshotReaders(raft.IsReceivingSnapshot);
        var logBytes = space.Cut(raft.Log);
        try
        {
            var bytes = await persister.SaveSnapshotAsync(
                snapshot, cut, () => EndStepAsync(cut), isChanges, isOptional);
            var isNewState = !isChanges && bytes is not null;
            space.Saved(logBytes, isNewState ? SnapshotHeader.FileBytesFor(bytes!.Value, persister.ChunkBytes) : null);
            return bytes;
        }
        catch (DiskFullException) when (!isOptional)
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
