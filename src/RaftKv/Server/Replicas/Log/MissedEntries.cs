using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Decides how long a leader keeps the entries that a follower has missed: while they are shorter than the snapshot
/// that would replace them.
/// </summary>
internal static class MissedEntries
{
    /// <summary>
    /// Whether a snapshot costs so little that no entries are kept to avoid it. Many shards add up to a large store, so
    /// the limit falls with their share of the memory.
    /// </summary>
    public static bool IsSnapshotCheap(long stateBytes, ReplicaOptions options) =>
        stateBytes <= Math.Min(options.Raft.Sizes.QuicklySentBytes, options.TrailingBytes);

    /// <summary>Computes <see cref="Raft.FirstWorthKeeping"/> for a compaction.</summary>
    /// <param name="log">The log.</param>
    /// <param name="through">The last entry that the log is about to drop.</param>
    /// <param name="spilled">The entries before the log.</param>
    /// <param name="stateBytes">The size of the state or of its snapshot.</param>
    /// <param name="options">The settings of the replica.</param>
    public static LogIndex FirstWorthKeeping(
        RaftLog log, LogIndex through, SpillStore spilled, long stateBytes, ReplicaOptions options)
    {
        if (IsSnapshotCheap(stateBytes, options))
            return through;
        var bytesLeft = stateBytes;
        for (var index = through; index > log.BaseIndex; index = index.Previous)
        {
            bytesLeft -= log[index].Data.Length;
            if (bytesLeft < 0)
                return index;
        }

        return spilled.LastBeyond(bytesLeft);
    }
}
