using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Knows how much disk space a replica's next full snapshot needs, and when to try again one that has found no room.
/// </summary>
/// <param name="replica">The replica.</param>
/// <param name="persister">Its files.</param>
/// <param name="stateBytes">See <see cref="IStateMachine{TResult}.StateBytes"/>.</param>
internal sealed class SnapshotSpace(IReplicaLoop replica, Persister persister, Func<long> stateBytes)
{
    /// <summary>The longest pause between two attempts, in rounds. Each may fill the disk before it fails.</summary>
    private const int MostRounds = 64;

    /// <summary>A snapshot that has found no room is taken to be longer by this part than what it had.</summary>
    private const int UnknownRestPart = 8;

    // By how much the last full snapshot was longer than its estimate. A user's state machine may give no estimate.
    private long _errorBytes;
    private long _estimateAtCut;
    private long _logBytesAtCut;
    private int _pauseRounds;
    private int _roundsLeft;
    private bool _hasFitted;
    private long _roomAtFailure;

    /// <summary>The expected length of the next full snapshot.</summary>
    public long NextBytes => Math.Max(0, Estimate + _errorBytes);

    /// <inheritdoc cref="DiskShare.UncutLogBytes"/>
    public long UncutLogBytes => Math.Min(persister.WrittenLogBytes - _logBytesAtCut, Account.Log().Bytes);

    /// <summary>Whether a snapshot that was due has found no room, so the next one must be full.</summary>
    public bool IsOverdue { get; private set; }

    /// <summary>Whether that was a full snapshot.</summary>
    public bool IsWaiting { get; private set; }

    /// <summary>Whether a snapshot that is due may begin.</summary>
    public bool MayTry => _roundsLeft == 0;

    /// <summary>Whether the next full snapshot seems to fit.</summary>
    public bool Fits => NextBytes <= RoomBytes;

    /// <summary>Whether the snapshots of other groups need its room. If all began at once, none might end.</summary>
    public bool MustLetOthersEnd => !Account.IsAmple && Account.Balance.Files.ClaimedBytes is > 0 and var claimedBytes
        && NextBytes + claimedBytes > RoomBytes;

    /// <summary>Whether it cannot fit, even if its estimate is far too high.</summary>
    public bool IsHopeless => replica.Owner.SnapshotBytes is not null && NextBytes / 2 > RoomBytes;

    /// <summary>Whether a snapshot of changes leaves enough room. They may have each value twice.</summary>
    public bool AllowsChanges => !IsOverdue
        && (Account.IsAmple || (Account.Balance is var balance
            && balance.DataSurplusBytes - (2 * UncutLogBytes) >= balance.MarginBytes));

    /// <summary>The most bytes of entries that the log may keep beside a snapshot that replaces them.</summary>
    public long TrailingBytes =>
        !Account.IsAmple && Account.Balance is var balance && balance.SurplusBytes < balance.ReserveBytes
            ? balance.PartOf(balance.UnitBytes)
            : long.MaxValue;

    private DiskAccount Account => persister.Account;

    private long Estimate => Math.Clamp(replica.Owner.SnapshotBytes ?? stateBytes(), 0, DiskBalance.Unknown >> 16);

    private long RoomBytes => Account.Balance.RoomFor(DiskUse.Snapshot);

    /// <summary>Notes that the state is that of the newest snapshot, after a start.</summary>
    public void Loaded()
    {
        var full = persister.NewestSnapshot is { IsFull: true } file ? file.Header.FileBytes : (long?)null;
        // A chain says little about the length of the state, but more than no estimate does.
        _errorBytes = (full - Estimate) ?? (Estimate == 0 ? persister.SnapshotShare.ChainBytes : 0);
        EndWait();
    }

    /// <summary>Notes that the leader's snapshot has replaced the state and the log.</summary>
    public void Installed()
    {
        _logBytesAtCut = persister.WrittenLogBytes;
        Loaded();
    }

    /// <summary>Allows one attempt at an overdue snapshot in a round, also if a class cannot save itself.</summary>
    public void BeginAttempt() => _roundsLeft = IsOverdue ? 1 : 0;

    /// <summary>Notes that a snapshot is cut. It may still be given up.</summary>
    /// <returns>The position in the node's log up to which the snapshot replaces it.</returns>
    public long Cut(RaftLog log)
    {
        _estimateAtCut = Estimate;
        var unappliedBytes = 0L;
        // The leader's snapshot may have replaced the log while a class was preparing this one.
        var lastReplaced = LogIndex.Max(replica.Applied, log.BaseIndex);
        for (var index = log.LastIndex; index > lastReplaced; index = index.Previous)
            unappliedBytes += log[index].Data.Length;
        return persister.WrittenLogBytes - unappliedBytes;
    }

    /// <summary>Notes that the snapshot is durable.</summary>
    /// <param name="logBytes">The result of <see cref="Cut"/>.</param>
    /// <param name="fullBytes">The length of its file, if it is a new and full one.</param>
    public void Saved(long logBytes, long? fullBytes)
    {
        _logBytesAtCut = logBytes;
        _errorBytes = (fullBytes - _estimateAtCut) ?? _errorBytes;
        EndWait();
    }

    /// <summary>Notes that a snapshot that was due has found no room.</summary>
    /// <param name="isFull">Whether it was a full one. Otherwise that is tried next.</param>
    /// <param name="writtenBytes">The bytes that it had reached.</param>
    public void Failed(bool isFull, long writtenBytes)
    {
        IsOverdue = true;
        if (!isFull)
            return;
        IsWaiting = true;
        if (replica.Owner.SnapshotBytes is null)
            _errorBytes = Math.Max(_errorBytes, writtenBytes + (writtenBytes / UnknownRestPart) - _estimateAtCut);
        _pauseRounds = Math.Clamp(2 * _pauseRounds, 1, MostRounds);
        _roundsLeft = _pauseRounds;
        _hasFitted = Fits;
        _roomAtFailure = RoomBytes + writtenBytes;
    }

    /// <summary>Shortens the pause before the next attempt, or ends it because there is room now.</summary>
    public void EndRound()
    {
        if (_roundsLeft == 0)
            return;
        var fits = Fits;
        // A snapshot may have seemed to fit all along, if other groups or programs took the room while it was written.
        var hasMoreRoom = !_hasFitted || RoomBytes > 2 * _roomAtFailure;
        _roundsLeft = fits && hasMoreRoom ? 0 : _roundsLeft - 1;
        _hasFitted = fits;
    }

    private void EndWait()
    {
        IsOverdue = IsWaiting = false;
        _pauseRounds = _roundsLeft = 0;
    }
}
