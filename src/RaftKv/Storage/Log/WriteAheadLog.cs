using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// Stores entries and hard state of all groups in one sequence of zero-filled segments. Writes are collected into a
/// batch. While one batch is being flushed, the next one fills (group commit). So one flush acknowledges the writes of
/// many groups.
/// </summary>
internal sealed class WriteAheadLog
{
    private readonly IDisk _disk;
    private readonly StorageOptions _options;
    private readonly StorageIdentity _identity;
    private readonly SegmentList _segments;
    private readonly SortedDictionary<GroupId, GroupLog> _groups = [];
    private readonly BlankSegments _blanks;

    /// <summary>The lengths of the segments that this process has begun or continued.</summary>
    private readonly Dictionary<long, long> _lengths = [];
    private long _bytes;
    private long _unwrittenBytes;
    private SegmentWriter _tail;
    private Batch _filling;
    // The batch that is being flushed, or was flushed last. It is reused.
    private Batch _flushed;
    private Task _flush = Task.CompletedTask;
    private bool _isFlushPlanned;
    private long _lastBatch;
    private uint _lastChecksum;

    // The result is null if the blank has found no room. The roll then tries a shorter one.
    private Task<BlankSegment?>? _next;

    // After a roll has had to wait for its blank, each blank is begun as early as possible.
    private bool _hasWaitedForBlank;

    // Whether Raft has written since a roll has asked for moves. The writes of a move have no token.
    private bool _hasNewWrites;

    private WriteAheadLog(
        IDisk disk, StorageOptions options, StorageIdentity identity, LogRecovery recovery, SegmentWriter tail)
    {
        (_disk, _options, _identity, _tail) = (disk, options, identity, tail);
        (_segments, _lastBatch, _lastChecksum) = (recovery.Segments, recovery.LastBatch, recovery.LastChecksum);
        DurableEnd = new StopFile(tail.Checksum, _lastBatch);
        _filling = new Batch(options.Sizes.UnflushedBytes);
        _flushed = new Batch(options.Sizes.UnflushedBytes);
        foreach (var (id, replay) in recovery.Groups)
            _groups.Add(id, replay.Log);
        Account = options.Account ?? new DiskAccount(options.SegmentBytes);
        _blanks = new BlankSegments(disk, options, Account);
        _lengths[_segments.Newest] = tail.Length;
        _bytes = ((_segments.Count - 1L) * options.SegmentBytes) + tail.Length;
        WrittenBytes = _bytes - tail.UnusedBytes;
        Account.Log = DescribeFiles;
    }

    /// <summary>The account of the disk.</summary>
    public DiskAccount Account { get; }

    /// <summary>The bytes that the log had at the start, and all that it has used since.</summary>
    public long WrittenBytes { get; private set; }

    /// <summary>The bytes of the entries that the groups still need, rounded up.</summary>
    public long NeededBytes => _groups.Values.Sum(group => group.EntryBytes);

    /// <summary>The sequence number of the oldest segment.</summary>
    public long OldestSegment => _segments.Oldest;

    /// <summary>The first failure of a flush. After that, the content of the disk is unknown.</summary>
    public IOException? Failure { get; private set; }

    /// <summary>The last batch that was flushed.</summary>
    public StopFile DurableEnd { get; private set; }

    /// <summary>Whether <see cref="MaintainAsync"/> has work to do.</summary>
    public bool NeedsMaintenance => _segments.HasObsolete || NeedsBlank;

    /// <summary>Whether <see cref="PrepareSegmentAsync"/> has work to do.</summary>
    public bool NeedsBlank => (_tail.IsHalfFull || _hasWaitedForBlank) && _next is null && _blanks.FitWhole;

    /// <summary>Opens the log in these segments, or creates a new log if there are none.</summary>
    /// <returns>The log and the groups that it contains.</returns>
    public static async Task<(WriteAheadLog Log, SortedDictionary<GroupId, LogReplay> Groups)> OpenAsync(
        IDisk disk, StorageOptions options, StorageIdentity identity, IReadOnlyList<long> sequences,
        StopFile stop = default)
    {
        var recovery = new LogRecovery(disk, identity, stop) { Options = options };
        if (sequences.Count == 0)
        {
            recovery.Segments.Add(1);
            return (new WriteAheadLog(
                disk, options, identity, recovery, await CreateAsync(disk, options, identity, [])), []);
        }

        var log = new WriteAheadLog(disk, options, identity, recovery, await recovery.RunAsync(sequences));
        await log.DeleteObsoleteAsync();
        return (log, recovery.Groups);
    }

    /// <summary>Creates the first segment of a new log in one step, which happens completely or not at all.</summary>
    /// <param name="disk">The directory.</param>
    /// <param name="options">Sizes of files.</param>
    /// <param name="identity">The owner of the log.</param>
    /// <param name="groups">The groups that the log begins with, and their states.</param>
    public static async Task<SegmentWriter> CreateAsync(
        IDisk disk, StorageOptions options, StorageIdentity identity, IReadOnlyList<(GroupId, LogSummary)> groups)
    {
        var blank = await BlankSegment.CreateAsync(
            disk, BlankSegment.Prefix + TemporaryFiles.Suffix, Length(options, groups.Count, 0),
            options.Sizes.UnflushedBytes);
        return await blank.BeginAsync(new SegmentHeader(1, blank.Length, 0, 0, groups), identity);
    }

    /// <summary>Adds a group. It exists when its first write is durable.</summary>
    public GroupLog Add(GroupId id)
    {
        var group = new GroupLog(id);
        _groups.Add(id, group);
        return group;
    }

    /// <summary>Forgets a group after its deletion is durable.</summary>
    public void Remove(GroupLog group) => _groups.Remove(group.Id);

    /// <summary>The log of a group that was opened before.</summary>
    public GroupLog Find(GroupId id) => _groups[id];

    /// <summary>Adds a write of a group to the current batch.</summary>
    /// <exception cref="InvariantViolationException">The write cannot follow the group's previous ones.</exception>
    public void Append(GroupLog group, in StorageWrite write)
    {
        if (group.Appended.Objection(write) is { } objection)
            throw new InvariantViolationException("storage order", $"{group.Id}: {objection}");
        _filling.Add(group, write);
        _hasNewWrites |= write.Token != 0;
    }

    /// <summary>
    /// Completes when all earlier writes are durable. Writes that arrive during a flush share the next one.
    /// </summary>
    public Task FlushAsync()
    {
        if (_isFlushPlanned || _filling.IsEmpty)
            return _flush;
        _isFlushPlanned = true;
        return _flush = FlushAfterAsync(_flush);
    }

    /// <summary>Does background work: deletes segments that are no longer needed and prepares the next one.</summary>
    public async ValueTask MaintainAsync()
    {
        await DeleteObsoleteAsync();
        await PrepareSegmentAsync();
    }

    /// <summary>Prepares the next segment if it is needed soon. Deletions may be in progress.</summary>
    public async ValueTask PrepareSegmentAsync()
    {
        if (!NeedsBlank)
            return;
        AskIdleGroupsToMove();
        _next = _blanks.TryCreateAsync(Length(_options, _groups.Count, 0));
        await _next;
    }

    /// <summary>
    /// A group that writes little would keep old segments for long. So when two thirds of the log are obsolete, the
    /// groups in the oldest segment write their entries again. At most every third byte is written twice.
    /// </summary>
    private void AskIdleGroupsToMove()
    {
        if ((_segments.Count - 2L) * _options.SegmentBytes <= 3 * NeededBytes)
            return;
        foreach (var group in _groups.Values)
        {
            if (group.OldestSegment == _segments.Oldest)
                group.MoveWanted?.Invoke();
        }
    }

    private async Task FlushAfterAsync(Task earlier)
    {
        await earlier;
        var batch = _filling;
        (_filling, _flushed, _isFlushPlanned) = (_flushed, _filling, false);
        foreach (var group in batch.Groups)
            group.Flushing();
        try
        {
            _unwrittenBytes = batch.Bytes;
            if (!_tail.Fits(batch.Bytes))
                await RollAsync(batch.Bytes);
            WrittenBytes += _unwrittenBytes;
            _unwrittenBytes = 0;
            _lastChecksum = _tail.Append(batch, ++_lastBatch, _lastChecksum);
            await _tail.FlushAsync();
        }
        catch (IOException failure)
        {
            Failure = failure;
            throw;
        }

        DurableEnd = new StopFile(_tail.Checksum, _lastBatch);
        foreach (var group in batch.Groups)
            group.Flushed(_segments);
        batch.Clear();
    }

    private async Task RollAsync(long batchBytes)
    {
        (GroupId, LogSummary)[] groups =
            [.. _groups.Values.Where(group => group.Exists).Select(group => (group.Id, group.Durable))];
        var leastBytes = LeastLength(groups.Length, batchBytes);
        _hasWaitedForBlank |= _next is { IsCompleted: false };
        var preparing = _next;
        var prepared = preparing is null ? null : await preparing;
        // A blank that is too short for this batch serves the next roll.
        if (preparing is not null && !(prepared?.Length < leastBytes))
            _next = null;
        if (prepared is null && !_blanks.FitWhole && _hasNewWrites)
        {
            // On a tight disk, each move may need a segment of its own. Moves that cause moves would never end.
            _hasNewWrites = false;

            // A group that is not open flushes at once. That flush must find this one, and wait for it.
            await Task.Yield();
            AskIdleGroupsToMove();
        }

        var blank = prepared?.Length >= leastBytes ? prepared : await _blanks.CreateAsync(leastBytes);
        var header = new SegmentHeader(_segments.Newest + 1, blank.Length, _lastBatch, _lastChecksum, groups);
        Moments.Reach(Moment.SegmentRolls);
        var tail = await blank.BeginAsync(header, _identity);
        await _tail.CloseAsync(_lastBatch, _lastChecksum);
        _tail.Dispose();
        WrittenBytes += _tail.UnusedBytes + tail.Length - tail.UnusedBytes;
        _tail = tail;
        _segments.Add(header.Sequence);
        _lengths[header.Sequence] = tail.Length;
        _bytes += tail.Length;
    }

    private LogFiles DescribeFiles()
    {
        var blankBytes = _next is { IsCompletedSuccessfully: true } ? _next.Result?.Length ?? 0
            : _next is null ? 0
            : _options.SegmentBytes;
        var waitingBytes = _unwrittenBytes + (_filling.IsEmpty ? 0 : _filling.Bytes);
        var tailBytes = waitingBytes == 0 || _tail.Fits(waitingBytes) ? _tail.UnusedBytes : 0;
        return new LogFiles(_bytes + blankBytes, tailBytes + blankBytes - waitingBytes)
        {
            ClosedBytes = _bytes - _tail.Length,
            Groups = _groups.Count,
        };
    }

    /// <remarks>
    /// Deletes the oldest segment first and makes each deletion durable before the next. So a power loss cannot leave a
    /// gap.
    /// </remarks>
    private async ValueTask DeleteObsoleteAsync()
    {
        while (_segments.TryTakeObsolete(out var sequence))
        {
            await Account.FreeAsync(_disk.DeleteAsync(SegmentHeader.FileName(sequence)));
            _bytes -= _lengths.Remove(sequence, out var length) ? length : _options.SegmentBytes;
            Moments.Reach(Moment.SegmentDeleted);
            await _disk.FlushDirectoryAsync();
        }
    }

    private static long Length(StorageOptions options, int groups, long batchBytes) =>
        BatchHeader.Align(Math.Max(options.SegmentBytes, LeastLength(groups, batchBytes)));

    private static long LeastLength(int groups, long batchBytes) =>
        SegmentHeader.BytesOf(groups) + batchBytes + Batch.ClosingBytes;
}
