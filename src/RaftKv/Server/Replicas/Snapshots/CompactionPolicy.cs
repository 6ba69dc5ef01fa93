using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Decides when to take a snapshot and how much of the log to keep. A snapshot is due when the log has grown in
/// proportion to the state. At 50 %, snapshots write two bytes for each byte of the log, and a restart replays less
/// than it loads. The measure is the smallest state since the last snapshot (compare §5.1.2 of the dissertation): the
/// present one may grow faster than the log, which would then never reach its proportion.
/// </summary>
/// <remarks>
/// The decision depends only on the log and the resulting state, counted from the last snapshot that was due, whether
/// it was taken or not. So replicas usually take snapshots at the same indexes, and one can continue to send a snapshot
/// that another has begun to send. A replica may differ if its memory is short, or if it has skipped a snapshot
/// and no longer knows the changes.
/// </remarks>
internal sealed class CompactionPolicy(ReplicaOptions options)
{
    /// <summary>The memory of an entry without its payload.</summary>
    private const int EntryOverheadBytes = 64;

    /// <summary>
    /// How much more often snapshots of changes are taken. Each writes little more than what the log has grown by.
    /// </summary>
    private const int ChangesFactor = 16;

    /// <summary>While memory is short, this part of the log's limit counts as a long log.</summary>
    private const int PartOfShortLog = 8;

    // The log since the last snapshot that was due, and since the last one that was begun or received.
    private long _bytes;
    private long _uncutBytes;

    // The smallest state after any of the entries in _bytes.
    private long _leastStateBytes;

    /// <summary>The approximate memory of a log.</summary>
    public static long MemoryOf(RaftLog log) =>
        log.PayloadBytes + (EntryOverheadBytes * (log.LastIndex - log.BaseIndex));

    /// <summary>Restarts the count, because a snapshot was received or is begun because it is due.</summary>
    public void Restart() => _bytes = _uncutBytes = 0;

    /// <summary>Counts an applied entry.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="stateBytes">See <see cref="IStateMachine{TResult}.StateBytes"/>.</param>
    /// <param name="canCutChanges">See <see cref="IStateMachine{TResult}.CanCutChanges"/>.</param>
    /// <param name="isMemoryShort">See <see cref="IReplicaOwner.IsMemoryShort"/>.</param>
    /// <returns>Whether a snapshot is due.</returns>
    public bool Applied(in LogEntry entry, long stateBytes, bool canCutChanges = false, bool isMemoryShort = false)
    {
        _leastStateBytes = _bytes == 0 ? stateBytes : Math.Min(_leastStateBytes, stateBytes);
        _bytes += entry.Data.Length + EntryOverheadBytes;
        _uncutBytes += entry.Data.Length + EntryOverheadBytes;
        // The other half is for the entries that arrive while the snapshot is saved.
        if (_uncutBytes >= options.MaxLogBytes / 2)
            return true;
        var isLong = entry.Index.Value % options.SnapshotEveryEntries == 0
            || _bytes >= options.SnapshotEveryBytes
            // A few short entries can have very many keys. The heap holds each twice, and a restart applies it again.
            || stateBytes - _leastStateBytes >= options.SnapshotEveryBytes
            || (isMemoryShort && _bytes >= options.MaxLogBytes / PartOfShortLog);
        var leastBytes = _leastStateBytes / 100 * options.SnapshotLogPercent / (canCutChanges ? ChangesFactor : 1);
        if (!isLong || _bytes < leastBytes)
            return false;
        _bytes = 0;
        return true;
    }

    /// <summary>The last entry to drop. Later entries are kept for followers that lag a little.</summary>
    /// <param name="snapshot">The index of the new snapshot.</param>
    /// <param name="log">The log.</param>
    /// <param name="sending">
    /// See <see cref="Raft.OldestSnapshotInTransfer"/>. The follower needs the entries after it. If they are few, they
    /// need no <see cref="LogSpill"/>.
    /// </param>
    /// <param name="diskBytes">The most bytes that the disk lets the log keep.</param>
    public LogIndex LastEntryToDrop(
        LogIndex snapshot, RaftLog log, LogIndex? sending = null, long diskBytes = long.MaxValue)
    {
        var through = snapshot;
        var bytes = 0L;
        while (through > log.BaseIndex && (snapshot - through < options.TrailingEntries || through > sending))
        {
            bytes += log[through].Data.Length;
            if (bytes > Math.Min(options.TrailingBytes, diskBytes))
                break;
            through = through.Previous;
        }

        return through;
    }
}
