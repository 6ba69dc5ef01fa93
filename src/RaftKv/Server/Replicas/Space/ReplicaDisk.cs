using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Keeps a replica within the <see cref="DiskAccount"/> of its node. It takes a snapshot early when that frees space,
/// deletes spare files on demand, and stops commands before the log fills the disk. The README in Server/Space has the
/// reasons.
/// </summary>
internal sealed class ReplicaDisk<TResult>(
    IReplicaLoop replica, Raft raft, Persister persister, SnapshotSpace space, ReplicaSnapshots<TResult> snapshots,
    SnapshotTransfers transfers, LogSpill spill, ReplicaStorage<TResult> storage) : IReplicaDisk, IDiskTenant
{
    /// <summary>All groups together write at most this part of a unit again, to free the oldest segment.</summary>
    private const int MovedPartOfUnit = 4;

    /// <summary>A group that cannot take a snapshot moves if all groups need at most this part of the log.</summary>
    private const int NeededPartOfLog = 3;

    /// <summary>The segment that the last move has left, and the last entry that it has written again.</summary>
    private (long Segment, LogIndex Through) _lastMove;

    /// <summary>The last entry at which a snapshot was begun early. Another one there would free nothing.</summary>
    private LogIndex _lastEarlyCut;

    /// <summary>Whether commands may have waited for space since the last round.</summary>
    private bool _wasShort;

    public DiskShare Share
    {
        get
        {
            var files = persister.SnapshotShare;
            var nextBytes = space.NextBytes;
            return files with
            {
                NextBytes = nextBytes,
                ClaimedBytes = Math.Max(0, snapshots.ClaimedBytes - files.UnfinishedBytes),
                SpareBytes = files.SpareBytes + spill.Bytes,
                UncutLogBytes = space.UncutLogBytes,
            };
        }
    }

    public DiskWait? Wait =>
        space.IsWaiting ? new DiskWait("its next snapshot", space.NextBytes)
        : transfers.UnreceivedBytes is { } bytes ? new DiskWait("the leader's snapshot", bytes)
        : replica.Owner.IsScratchFull ? new DiskWait("the values that leave its memory", space.NextBytes)
        : null;

    public bool CannotReceive => transfers.UnreceivedBytes is not null;

    /// <summary>Whether the replica is freeing space by a snapshot, or would do so if it could not receive.</summary>
    /// <remarks>It ends with the attempt, so a reception that waits for it always goes on.</remarks>
    public bool CanFold => snapshots.IsSaving || raft.Snapshot != snapshots.InForce
        || (MayCut && MayCutEarly && space.Fits && Account.Balance.CallsForSnapshot(Share, isUrgent: true));

    /// <remarks>Half of the snapshot's room stays, so that it can still follow after the store has shrunk.</remarks>
    public bool IsPaused => space.IsWaiting && IsDispensable && Account.Balance.AvailableBytes < space.NextBytes / 2;

    /// <remarks>The attempts at a snapshot that does not fit must not delay the refusal of writes.</remarks>
    public bool IsReclaiming =>
        snapshots.IsSaving || raft.Snapshot != snapshots.InForce || (WantsSnapshot && space.Fits) || WantsMove;

    public bool NeedsRounds => raft.Configuration.Members.Count > 1 || space.IsOverdue || Wait is not null;

    public bool IsDispensable { get; set; }

    /// <summary>Whether a leader must accept no command. It keeps twice the floor of the log.</summary>
    public bool IsLogFull => replica.Owner.IsScratchFull
        || (!Account.IsAmple && Account.Balance is var balance && balance.LogSpaceBytes < 2 * balance.FloorBytes);

    /// <remarks><see cref="LogPacing"/> allows some more, which must be left to deletions.</remarks>
    public bool IsLogTight => space.IsWaiting && snapshots.LogBytes >= snapshots.MaxLogBytes;

    private DiskAccount Account => persister.Account;

    private bool MayCut =>
        !snapshots.IsSaving && replica.State.IsConsistent && !raft.IsWithdrawn && snapshots.HasDiskForNext;

    private bool WantsSnapshot => MayCut && (space.IsOverdue || IsSnapshotWorthwhile) && !space.MustLetOthersEnd;

    /// <remarks>A snapshot in the middle of a long log would take space, and free little.</remarks>
    private bool MayCutEarly =>
        replica.Applied > _lastEarlyCut && replica.Applied >= raft.CommitIndex && !replica.Owner.KeepsLog;

    private bool IsSnapshotWorthwhile => (!Account.IsAmple || CannotReceive) && MayCutEarly
        && (Account.Balance.CallsForSnapshot(Share, isUrgent: CannotReceive)
            || (HoldsOldLog && replica.Applied > raft.Snapshot.Index && MovableEntries is null && space.Fits));

    /// <summary>Whether this group keeps a segment whose space the node needs.</summary>
    private bool HoldsOldLog =>
        !Account.IsAmple && persister.HeldSegment > _lastMove.Segment && Account.Balance.CallsForShorterLog;

    private bool WantsMove => HoldsOldLog && !snapshots.IsSaving && replica.State.IsConsistent && !raft.IsWithdrawn
        && (MovableEntries is not null || MustMoveUnapplied);

    /// <summary>The entries after the snapshot, if they are few. None moves twice, so the moves end.</summary>
    private ReadOnlyMemory<LogEntry>? MovableEntries
    {
        get
        {
            var balance = Account.Balance;
            var mostBytes = balance.PartOf(balance.UnitBytes / MovedPartOfUnit);
            var snapshot = raft.Snapshot.Index;
            var entries = raft.Log.Slice(snapshot.Next, mostBytes, out var bytes);
            var areFew = snapshot + entries.Length >= raft.Log.LastIndex && bytes <= mostBytes;
            if (areFew && _lastMove.Through <= snapshot && (bytes == 0 || balance.FitsCommands(bytes)))
                return entries;
            return null;
        }
    }

    /// <summary>
    /// Whether only a move can free the segment, however many the entries are. A follower applies nothing between its
    /// start and the leader's snapshot, and meanwhile the other groups fill the disk. Most of the log must be obsolete,
    /// so the moves free more than they write, and end.
    /// </summary>
    private bool MustMoveUnapplied => replica.Applied <= raft.Snapshot.Index && Account.Balance is var balance
        && NeededPartOfLog * persister.NeededLogBytes <= balance.Log.ClosedBytes
        && balance.FitsCommands(persister.OwnLogBytes);

    /// <summary>Whether a follower must drop these entries. Those without a command always fit.</summary>
    public bool Refuses(ReadOnlySpan<LogEntry> entries)
    {
        if (Account.IsAmple && !replica.Owner.IsScratchFull)
            return false;
        var commandBytes = 0L;
        foreach (ref readonly var entry in entries)
            commandBytes += entry.Kind == EntryKind.Command ? entry.Data.Length : 0;
        if (commandBytes == 0)
            return false;
        return IsPaused || replica.Owner.IsScratchFull || !Account.Balance.FitsCommands(commandBytes);
    }

    /// <summary>Begins a snapshot that has found no room before, that frees space, or that a learner needs.</summary>
    public void TurnEnded()
    {
        if (NeedsRounds)
            Account.RequestRound();
        if (raft.NeedsSnapshotForRefill(replica.Applied))
            CutForFollower();
        if (WantsMove)
            Move(MovableEntries ?? CopyEntriesAfterSnapshot());
        if (!WantsSnapshot)
            return;
        _lastEarlyCut = replica.Applied;
        space.BeginAttempt();
        snapshots.TakeNow(mustBeFull: CannotReceive);
    }

    public void EndRound()
    {
        var wasWaiting = Wait is not null;
        space.EndRound();
        spill.RetryDeletions();
        RetryScratch();
        if (wasWaiting || space.IsOverdue || !Account.IsAmple || _wasShort)
            replica.ScheduleTurn();
        _wasShort = !Account.IsAmple;
    }

    public void SpaceFreed()
    {
        if (_wasShort || !Account.IsAmple)
            replica.ScheduleTurn();
    }

    public void OfferShorterSnapshot(NodeId follower, long roomBytes)
    {
        if (persister.NewestFullSnapshot is { } full && snapshots.HasReaderBefore(full.Id.Index))
        {
            persister.ForgetSnapshotReaders(reader => reader == follower);
            _ = GiveWayAsync(SpareFiles.Obsolete);
        }

        if (space.NextBytes <= roomBytes && roomBytes < persister.SnapshotShare.ChainBytes)
            CutForFollower();
    }

    public void OfferSnapshotInsteadOfEntries(Progress follower, long roomBytes)
    {
        if (follower.Match < raft.Snapshot.Index && persister.SnapshotShare.ChainBytes <= roomBytes)
        {
            follower.WantsSnapshotAt = follower.Match;
            replica.ScheduleTurn();
        }
        else if (follower.Match < replica.Applied && space.NextBytes <= roomBytes)
        {
            CutForFollower();
        }
    }

    public async Task GiveWayAsync(SpareFiles files)
    {
        try
        {
            if (files == SpareFiles.Spills)
                await spill.GiveWayAsync();
            else if (!replica.IsStopped)
                await persister.DeleteSpareSnapshotsAsync(files);
        }
        catch (Exception fault)
        {
            replica.Fail(fault);
        }
    }

    private void Move(ReadOnlyMemory<LogEntry> entries)
    {
        _lastMove = (persister.HeldSegment, raft.Log.LastIndex);
        storage.Move(entries);
    }

    private LogEntry[] CopyEntriesAfterSnapshot()
    {
        var entries = new LogEntry[raft.Log.LastIndex - raft.Snapshot.Index];
        for (var position = 0; position < entries.Length; position++)
            entries[position] = raft.Log[raft.Snapshot.Index.Next + position];
        return entries;
    }

    private void CutForFollower()
    {
        if (!MayCut || replica.Applied <= _lastEarlyCut || !space.Fits || replica.Owner.KeepsLog)
            return;
        _lastEarlyCut = replica.Applied;
        snapshots.TakeNow(mustBeFull: true);
    }

    private void RetryScratch()
    {
        try
        {
            replica.Owner.RetryScratch();
        }
        catch (IOException fault)
        {
            replica.Fail(fault);
        }
    }
}
