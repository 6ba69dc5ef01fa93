using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Gives the disk of deleted data back: on request, and by itself when the store has shrunk to less than half. A whole
/// snapshot replaces the older ones and the log, and the scratch file loses its free places.
/// </summary>
internal sealed class DiskReclaimer : IDisposable
{
    private readonly KvServer _server;
    private readonly Replica<KvResult> _replica;

    /// <summary>The callers that share the next run, because the present one may have begun too early.</summary>
    private readonly List<TaskCompletionSource<string?>> _callers = [];

    /// <summary>The largest state that the files may still hold.</summary>
    private long _peakBytes;
    private bool _isRunning;
    private ITimer? _readersTimer;

    public DiskReclaimer(KvServer server)
    {
        _server = server;
        _replica = server.Replica;
        server.StateMachine.Applied += (_, _, _) => StartIfDue();
        server.StateMachine.Restored += OnRestored;
        OnRestored();
    }

    /// <summary>Whether the last run has lacked the room for its snapshot.</summary>
    public bool WasDiskFull { get; private set; }

    public bool IsRunning => _isRunning;

    private long StateBytes => _server.StateMachine.StateBytes;

    private bool WantsSnapshot =>
        _callers.Count > 0 || (HasShrunk(_peakBytes, StateBytes) && _server.Class is not { KeepsLog: true });

    private bool IsDue => WantsSnapshot
        || (_server.StateMachine.State.Scratch is { } scratch && HasShrunk(scratch.PeakBytes, scratch.Bytes));

    /// <summary>Frees what the applied commands have deleted. It also ends when the replica stops.</summary>
    /// <returns>Why the disk has no room for that; <see langword="null"/> if it has.</returns>
    public async Task<string?> ReclaimAsync(CancellationToken cancellationToken = default)
    {
        var caller = new TaskCompletionSource<string?>();
        _callers.Add(caller);
        using var registration = cancellationToken.Register(() =>
        {
            _callers.Remove(caller);
            caller.TrySetCanceled(cancellationToken);
        });
        StartIfDue();
        return await caller.Task;
    }

    /// <summary>Forgets the <see cref="DeletedValues"/>, so that a snapshot of a later entry lacks them.</summary>
    /// <returns>Whether there were any.</returns>
    public async Task<bool> ForgetDeletedValuesAsync(CancellationToken cancellationToken)
    {
        DeletedValues? values = null;
        var stateEnds = CancellationToken.None;
        while (await _server.Reads.NextSliceAsync(_server.Turns.LongReads, cancellationToken: stateEnds))
        {
            cancellationToken.ThrowIfCancellationRequested();
            stateEnds = _server.StateMachine.StateEnds;
            values ??= new DeletedValues(_server.StateMachine.State);
            if (_replica.Snapshots.IsSaving)
                await _replica.NextTurn.WaitAsync();
            else if (!TryStep(values))
                return values.Count > 0;
        }

        return false;
    }

    /// <summary>Notes that a slice of the compacted history has left the scratch file, outside of any turn.</summary>
    public void HistoryFreed()
    {
        _replica.NextTurn.Release();
        StartIfDue();
    }

    public void Dispose() => _readersTimer?.Dispose();

    private bool TryStep(DeletedValues values)
    {
        using var slice = _server.Turns.LongReads.BeginSlice();
        try
        {
            var hasStepped = values.Step();
            _server.StateMachine.MeasureHistoryAgain();
            return hasStepped;
        }
        catch (IOException fault)
        {
            _replica.Fail(fault);
            return false;
        }
    }

    private void StartIfDue()
    {
        _peakBytes = Math.Max(_peakBytes, StateBytes);
        if (!_isRunning && IsDue)
            _ = RunAsync();
    }

    /// <summary>So a run writes less than it frees.</summary>
    private bool HasShrunk(long peakBytes, long bytes) =>
        peakBytes - bytes > Math.Max(bytes, _server.StateMachine.Sizes.ShrunkBytes);

    /// <summary>The changes in a snapshot may have deleted most of the whole state on which they build.</summary>
    private void OnRestored()
    {
        _peakBytes = _replica.Snapshots.NewestFullBytes;
        StartIfDue();
    }

    private async Task RunAsync()
    {
        _isRunning = true;
        // The caller may be in the middle of a command.
        await Task.Yield();
        do
        {
            var wantsSnapshot = WantsSnapshot;
            var callers = _callers.ToList();
            _callers.Clear();
            var problem = await TryReclaimAsync(wantsSnapshot);
            callers.ForEach(caller => caller.TrySetResult(problem));
        }
        while (_callers.Count > 0 || (!_replica.IsStopped && IsDue));
        _isRunning = false;
    }

    private async Task<string?> TryReclaimAsync(bool wantsSnapshot)
    {
        try
        {
            // This needs no room, and may make some.
            await DeleteUnusedAsync();
            if (wantsSnapshot && !_replica.IsStopped)
            {
                await ReplaceSnapshotAsync();
                await DeleteUnusedAsync();
            }
        }
        catch (DiskFullException full)
        {
            WasDiskFull = true;
            _replica.Notices.CannotShrink(full.Message);
            return full.Message;
        }
        catch (Exception fault)
        {
            _replica.Fail(fault);
        }

        return null;
    }

    private async Task ReplaceSnapshotAsync()
    {
        var snapshots = _replica.Snapshots;
        var freeBytes = await _replica.FreeDiskBytes();
        while (!_replica.IsStopped && (snapshots.IsSaving || !snapshots.IsStateWhole))
            await _replica.NextTurn.WaitAsync();
        _peakBytes = StateBytes;
        var index = _replica.Applied;
        if (_replica.IsStopped || index == default)
            return;

        // A full disk would stop the node if the log needed its next segment meanwhile.
        var neededBytes = StateBytes + Math.Min(StateBytes, _server.Node.Options.Storage.SegmentBytes);
        if (freeBytes < neededBytes)
            throw new DiskFullException($"a new snapshot needs {neededBytes} bytes, and the disk has {freeBytes} free");
        await snapshots.TakeOptionalAsync();
        WasDiskFull = false;
        // A class may fail to save itself.
        while (!_replica.IsStopped && snapshots.Newest.Index >= index && snapshots.InForce.Index < index)
            await _replica.NextTurn.WaitAsync();
        WaitForReadersBefore(index);
    }

    /// <summary>A transfer or a backup keeps its old snapshot, and no write may follow that would delete it.</summary>
    private void WaitForReadersBefore(LogIndex index)
    {
        _readersTimer?.Dispose();
        if (_replica.IsStopped || !_replica.Snapshots.HasReaderBefore(index))
            return;
        _readersTimer = _server.Node.Time.CreateTimer(
            _ => CheckAgain(), null, _replica.Raft.Options.ElectionTimeout, Timeout.InfiniteTimeSpan);

        void CheckAgain()
        {
            _replica.Snapshots.ForgetIdleReaders();
            _ = _replica.Storage.MaintainAsync();
            WaitForReadersBefore(index);
        }
    }

    private async Task DeleteUnusedAsync()
    {
        while (!_replica.IsStopped && _server.StateMachine.History.CanDrop)
            await _replica.NextTurn.WaitAsync();
        if (_replica.IsStopped)
            return;
        _replica.Snapshots.ForgetIdleReaders();
        await _replica.Storage.MaintainAsync();
        if (_server.StateMachine.State.Scratch is { } scratch)
            await scratch.DiscardFreeAsync(static async () => await Task.Yield());
    }
}
