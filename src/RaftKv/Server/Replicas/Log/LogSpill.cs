using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Moves the entries that a leader compacts to its disk while a follower that is catching up needs them, and reads them
/// for the core. The node can do without these files. The README beside this file has the reasons.
/// </summary>
internal sealed class LogSpill(
    IReplicaLoop replica, Raft raft, SpillStore store, ReplicaOptions options, ReplicaNotices notices)
{
    /// <summary>The limit is divided into so many files, because only a whole file gives its room back.</summary>
    private const int Files = 16;

    /// <summary>The part of the log's memory that may be in flight: twice what the leader leaves uncommitted.</summary>
    private const int WindowPartOfLog = 2;

    private const string NoRoom = "the disk has no room for them";

    private static readonly LogIndex _everything = new(long.MaxValue);

    private SpilledRange? _range;
    private Task _deleting = Task.CompletedTask;
    private bool _isWriting;

    /// <summary>The length of the files.</summary>
    public long Bytes => store.Bytes;

    private bool IsBusy => _isWriting || !_deleting.IsCompleted;

    private Sizes Sizes => options.Raft.Sizes;

    private long WindowBytes => options.MaxLogBytes / WindowPartOfLog;

    /// <summary>Spills the entries that the log is about to drop, if a follower needs them.</summary>
    /// <param name="through">The last of them.</param>
    /// <param name="stateBytes">The size of the state or of its snapshot, from which the limit follows.</param>
    public async Task KeepAsync(LogIndex through, long stateBytes)
    {
        var mostBytes = Sizes.SpilledStates * stateBytes;
        _isWriting = true;
        try
        {
            await _deleting;
            raft.FirstWorthKeeping = MissedEntries.FirstWorthKeeping(raft.Log, through, store, stateBytes, options);
            await DropExcessAsync(mostBytes, through);
            if (mostBytes > 0 && raft.OldestAwaited(FirstAllowed(through)) < through)
                await WriteAsync(through, mostBytes / Files);
            else
                await DropThroughAsync(_everything);
        }
        catch (Exception failure) when (IsOfFiles(failure))
        {
            notices.DropsSpill(DiskFullException.IsCauseOf(failure) ? NoRoom : failure.Message);
            await DropThroughAsync(_everything);
        }
        finally
        {
            _isWriting = false;
        }
    }

    /// <summary>Deletes the files, because others need their room.</summary>
    public Task GiveWayAsync() => DropAsync(NoRoom);

    /// <inheritdoc cref="SpillStore.RetryDeletionsAsync"/>
    public void RetryDeletions()
    {
        if (store.HasUndeleted)
            replica.Background.Run(_ => store.RetryDeletionsAsync());
    }

    /// <summary>Starts the reads that the core has asked for.</summary>
    public void Start(Effects effects)
    {
        foreach (var (to, from) in effects.SpillReads)
            StartReading(to, from);
    }

    /// <summary>Deletes the files that no follower needs any more.</summary>
    public void TurnEnded()
    {
        if (_range is null || IsBusy)
            return;
        var unneeded = raft.OldestAwaited(_range.BaseIndex) ?? _everything;
        if (store.HasFileThrough(unneeded))
            StartDeleting(unneeded);
    }

    /// <summary>Whether a failure concerns only these files. The loss of another one stops all work.</summary>
    private static bool IsOfFiles(Exception failure) =>
        failure is DiskFullException or IOException && !LostFileException.IsCauseOf(failure);

    /// <summary>The caller may be another replica, so a failure goes to this one, and is not thrown.</summary>
    private async Task DropAsync(string reason)
    {
        await WhenIdleAsync();
        if (_range is null || replica.IsStopped)
            return;
        notices.DropsSpill(reason);
        StartDeleting(_everything);
        await WhenIdleAsync();
    }

    private async Task WhenIdleAsync()
    {
        while (IsBusy && !replica.IsStopped)
            await replica.NextTurn.WaitAsync();
    }

    private void StartDeleting(LogIndex through) =>
        replica.Background.Run(_ => _deleting = DropThroughAsync(through), then: replica.ScheduleTurn);

    private void StartReading(NodeId to, LogIndex from) => replica.Background.Run(async _ =>
    {
        var entries = from > _range?.BaseIndex ? await TryReadAsync(from) : default;
        if (!replica.IsStopped)
            replica.Enqueue(Input.SpillRead(to, entries, WindowBytes));
    });

    private async Task<ReadOnlyMemory<LogEntry>> TryReadAsync(LogIndex from)
    {
        try
        {
            return await store.ReadAsync(from);
        }
        catch (Exception failure) when (IsOfFiles(failure))
        {
            await DropAsync(failure.Message);
            return default;
        }
    }

    /// <summary>The position after which followers can get entries once the log has dropped these.</summary>
    private LogIndex FirstAllowed(LogIndex through)
    {
        var first = _range?.BaseIndex ?? raft.Log.BaseIndex;
        return replica.Owner.LastObsolete <= through ? LogIndex.Max(first, replica.Owner.LastObsolete) : first;
    }

    private Task DropExcessAsync(long mostBytes, LogIndex through)
    {
        if (_range is null || _range.LastIndex < raft.Log.BaseIndex)
            return DropThroughAsync(_everything);
        var excess = store.LastBeyond(mostBytes);
        if (raft.OldestAwaited(_range.BaseIndex) < excess)
            notices.DropsSpill($"they exceed {mostBytes} bytes, because clients write faster than it catches up");
        return DropThroughAsync(LogIndex.Max(excess, FirstAllowed(through)));
    }

    private async Task WriteAsync(LogIndex through, long fileBytes)
    {
        var log = raft.Log;
        var recordBytes = Math.Max(Math.Min(options.Raft.MaxAppendBytes, WindowBytes), Sizes.SnapshotBlockBytes);
        var range = _range ?? SpilledRange.At(log, raft.OldestAwaited(log.BaseIndex) ?? log.BaseIndex);
        // A new leader's snapshot may replace the log meanwhile.
        while (range.LastIndex < through && range.LastIndex >= log.BaseIndex)
        {
            var entries = RaftLog.Limit(log.Slice(range.LastIndex.Next, through), recordBytes, out _).ToArray();
            await store.AppendAsync(entries, fileBytes);
            range = range.With(entries);
        }

        await store.FlushAsync();
        Publish(range);
        await DropThroughAsync(FirstAllowed(through));
    }

    private async Task DropThroughAsync(LogIndex index)
    {
        if (_range is { } range)
            Publish(index < range.LastIndex ? range with { BaseIndex = index } : null);
        await store.DeleteThroughAsync(index);
    }

    /// <summary>The core learns of a shorter range before it gets the empty result of a read outside of it.</summary>
    private void Publish(SpilledRange? range)
    {
        _range = range;
        if (!replica.IsStopped)
            replica.Enqueue(Input.Spilled(range));
    }
}
