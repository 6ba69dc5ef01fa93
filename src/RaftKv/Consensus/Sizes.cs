using System.Runtime.CompilerServices;
using RaftKv.Diagnostics;

namespace RaftKv.Consensus;

/// <summary>
/// The sizes of pages, batches, queues and index nodes. They are no options: every real server has the defaults. The
/// simulator makes them small, so that a short run reaches the code at their edges. All members must have the same.
/// </summary>
/// <remarks>
/// <see cref="Validate"/> checks the ranges without which the code fails. <see cref="FindMismatches"/> checks the
/// relations without which it only gets slow, so the simulator may break those.
/// </remarks>
internal sealed record Sizes
{
    public static Sizes Default { get; } = new Sizes().Matched();

    /// <summary>A chunk of the log in memory has 2 to the power of this many entries.</summary>
    public int LogChunkBits { get; init; } = 9;

    /// <summary>The most bytes of entries that a group writes again, so that old segments can be deleted.</summary>
    public int MovedBytes { get; init; } = 1 << 20;

    /// <summary>
    /// The most bytes per flush of a snapshot or a blank segment, because the log may wait. The log itself writes so
    /// much at a time.
    /// </summary>
    public int UnflushedBytes { get; init; } = 1 << 20;

    /// <summary>A store gives its disk back by itself only if it has shrunk by more than this.</summary>
    public int ShrunkBytes { get; init; } = 16 << 20;

    /// <summary>After so many files with changes, the next snapshot contains the whole state.</summary>
    public int FilesOfChanges { get; init; } = 32;

    /// <summary>A state of so many chunks is always written in full, because one small file costs least.</summary>
    public int ChunksOfSmallState { get; init; } = 10;

    /// <summary>A snapshot no longer stays for a reader that asks for nothing while so many files are added.</summary>
    public int FilesBehindReader { get; init; } = 8;

    /// <summary>
    /// A leader spills entries of up to so many times the state's size: one for the writes during a transfer, and one
    /// for those during the restore.
    /// </summary>
    public int SpilledStates { get; init; } = 2;

    /// <summary>A leader spills nothing for an absent follower while the state has at most so many bytes.</summary>
    public int QuicklySentBytes { get; init; } = 16 << 20;

    /// <summary>The size of a block of a store's snapshot, unless one item is larger.</summary>
    public int SnapshotBlockBytes { get; init; } = 32 * 1024;

    /// <summary>So many bytes of changes may wait for the next snapshot, however small the state is.</summary>
    public int FewChangedBytes { get; init; } = 64 * 1024;

    /// <summary>A replica remembers the hash of its state after every so many entries.</summary>
    public int EntriesBetweenHashes { get; init; } = 1_000;

    /// <summary>The most hashes that a replica remembers.</summary>
    public int KeptHashes { get; init; } = 64;

    /// <summary>A page of a hash map's entries or buckets has 2 to the power of this many slots.</summary>
    public int TablePageBits { get; init; } = 9;

    /// <summary>The most keys in one run of a hash map's order; at least 2.</summary>
    public int SortedRunKeys { get; init; } = 512;

    /// <summary>The size of a block of the history, unless one record is larger.</summary>
    public int HistoryBlockBytes { get; init; } = 64 * 1024;

    /// <summary>The history has the whole value of a key again after so many Appends in a row; at most 254.</summary>
    public int AppendsInRow { get; init; } = 254;

    /// <summary>The records of compacted history that each command frees, beside those for its writes.</summary>
    public int DroppedRecords { get; init; } = 16;

    /// <summary>The most keys that a page of the past looks at, because many of them may have been absent.</summary>
    public int VisitedRecords { get; init; } = 10_000;

    /// <summary>The work after which a request waits for a later turn of the loop: about half a millisecond.</summary>
    public int SliceWork { get; init; } = 3_000;

    /// <summary>The most reads that keep a part of their result from one turn to the next.</summary>
    public int PausedReads { get; init; } = 16;

    /// <summary>The most compacted history for a slow reader, in a store without a quota: etcd's default one.</summary>
    public long BacklogBytes { get; init; } = 2L << 30;

    /// <summary>The values that give way in a turn: at most 128, because those below 1 KiB stay in memory.</summary>
    public int EvictedBytes { get; init; } = 128 * 1024;

    /// <summary>The most changed keys whose records a watch merges. With more, it reads all records.</summary>
    public int MergedKeys { get; init; } = 1_024;

    /// <summary>The most reads that wait for a turn with budget for their replies.</summary>
    public int WaitingReplies { get; init; } = 16 * 1024;

    /// <summary>While a connection has more unsent bytes, its reads and watches wait.</summary>
    public int UnsentReplyBytes { get; init; } = 2 * 1024 * 1024;

    /// <summary>A client's connection takes requests while it has fewer unsent bytes, however slow it is.</summary>
    public int LeastRequestWindowBytes { get; init; } = 64 * 1024;

    /// <summary>So many bytes of unanswered requests can delay a renewal, and are costly to send again.</summary>
    public int BulkRequestBytes { get; init; } = 64 * 1024;

    /// <summary>Fewer bytes of uncommitted entries are no backlog, however late the heartbeats are.</summary>
    public int LeastLinkWindowBytes { get; init; } = 16 * 1024;

    /// <summary>A lane of waiting writes holds as many bytes as may be uncommitted, but at least these.</summary>
    public int LeastLaneBytes { get; init; } = 1024 * 1024;

    /// <summary>The smallest result that reserves memory. A shorter one takes no more than its write.</summary>
    public int LeastCountedResultBytes { get; init; } = 1024;

    /// <summary>The most connections that a Clerk opens to one server only for long polls.</summary>
    public int PollChannels { get; init; } = 16;

    /// <summary>A long poll with a longer request counts towards the memory of its connection.</summary>
    public int UncountedPollBytes { get; init; } = 4096;

    /// <summary>The most queries of a class that wait for the worker.</summary>
    public int QueuedQueries { get; init; } = 4096;

    /// <summary>The most results that wait for a retry. Beyond it, a query runs only during an attempt.</summary>
    public int KeptQueryResults { get; init; } = 32;

    /// <summary>The size of results that ends a batch, because the next query's client may be congested.</summary>
    public int QueryBatchBytes { get; init; } = 256 * 1024;

    /// <summary>The most different queries that wait for a change. Commands wait while they run.</summary>
    public int WaitingQueries { get; init; } = 1000;

    /// <summary>A backup from memory keeps so many bytes that it has sent, because its client may ask again.</summary>
    public int KeptBackupBytes { get; init; } = 1 << 20;

    /// <summary>After so many keys, the other leases wait for the next command, so that a turn is not long.</summary>
    public int ExpiredKeys { get; init; } = 1_000;

    /// <summary>
    /// After so many bytes of keys and values, the result of a transaction or deletion of the etcd API has no more.
    /// </summary>
    public int ResultBytes { get; init; } = 64 * 1024;

    /// <summary>The most keys that one command of a Clerk can delete or compare with a range.</summary>
    public int DeletedKeys { get; init; } = 100_000;

    /// <summary>
    /// The limit of found values in a session. Above it, the session accepts no further request that may find values.
    /// So a session remembers at most this much plus one result.
    /// </summary>
    public int FoundBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>Checks the range of each size.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A size is out of range; the message names it.</exception>
    public void Validate()
    {
        RequireWithin(LogChunkBits, 1, 30);
        RequireWithin(TablePageBits, 1, 30);
        RequireWithin(AppendsInRow, 1, 254);
        RequireWithin(SortedRunKeys, 2, int.MaxValue);
        // With 0, the work that these divide would never proceed.
        RequireWithin(SliceWork, 1, int.MaxValue);
        RequireWithin(UnflushedBytes, 1, int.MaxValue);
        RequireWithin(SnapshotBlockBytes, 1, int.MaxValue);
        RequireWithin(EntriesBetweenHashes, 1, int.MaxValue);
        RequireWithin(KeptHashes, 1, int.MaxValue);
        RequireWithin(VisitedRecords, 1, int.MaxValue);
        RequireWithin(PausedReads, 1, int.MaxValue);
        RequireWithin(WaitingReplies, 1, int.MaxValue);
        RequireWithin(EvictedBytes, 1, int.MaxValue);
        RequireWithin(ExpiredKeys, 1, int.MaxValue);
        RequireWithin(LeastRequestWindowBytes, 1, int.MaxValue);
        RequireWithin(QueuedQueries, 1, int.MaxValue);
        RequireWithin(QueryBatchBytes, 1, int.MaxValue);
    }

    /// <summary>Lists the relations between the sizes that do not hold.</summary>
    public IEnumerable<string> FindMismatches()
    {
        if (SnapshotBlockBytes > UnflushedBytes)
            yield return "a block of a snapshot must fit into one flush";
        if (HistoryBlockBytes > EvictedBytes)
            yield return "a block of the history must fit into one turn's eviction";
        if (DroppedRecords >= SliceWork)
            yield return "a small command must free its records within its slice";
        if (PausedReads >= WaitingReplies)
            yield return "the queue of reads must be longer than the number of permits";
        if (ResultBytes >= UnsentReplyBytes)
            yield return "the result of one write must not congest its connection";
        if (ResultBytes >= FoundBytes)
            yield return "the result of one write must not fill its session";
        if (ExpiredKeys > DeletedKeys)
            yield return "the leader's own command must not delete more keys than a client's may";
    }

    private static void RequireWithin(
        int size, int least, int most, [CallerArgumentExpression(nameof(size))] string name = "")
    {
        if (size < least || size > most)
            throw new ArgumentOutOfRangeException(name, size, $"The size must be from {least} to {most}.");
    }

    private Sizes Matched() => FindMismatches().FirstOrDefault() is { } mismatch
        ? throw new InvariantViolationException("the sizes fit together", mismatch)
        : this;
}
