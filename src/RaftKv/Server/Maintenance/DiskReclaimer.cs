using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Frees the disk space of deleted data: on request, and by itself when the store has shrunk to less than half. A full
/// snapshot replaces the older ones and the log, and the scratch file gives up its unused ranges.
/// </summary>
internal sealed class DiskReclaimer : IDisposable
{
    private readonly Replica<KvResult> _replica;
    private readonly KvStateMachine _machine;
    private readonly ReadGate _reads;
    private readonly TimeProvider _time;
    private readonly BackgroundJob _reclaiming;

    /// <summary>The callers that share the next run, because the present one may have begun too early.</summary>
    private readonly List<TaskCompletionSource<string?>> _callers = [];

    /// <summary>The largest state that the files may still hold.</summary>
    private long _peakBytes;
    private ITimer? _readersTimer;

    public DiskReclaimer(Replica<KvResult> replica, KvStateMachine machine, ReadGate reads, TimeProvider time)
    {
        _replica = replica;
        _machine = machine;
        _reads = reads;
        _time = time;
        _reclaiming = new BackgroundJob(replica.Background);
        machine.Applied += (_, _, _) => StartIfDue();
        machine.Restored += MeasureSnapshot;
    }

    public bool IsRunning => _reclaiming.IsRunning;

    private long StateBytes => _machine.StateBytes;

    private bool WantsSnapshot =>
        _callers.Count > 0 || (HasShrunk(_peakBytes, StateBytes) && !_replica.Owner.KeepsLog);

    private bool IsDue => WantsSnapshot
        || (_machine.State.Scratch is { } scratch && HasShrunk(scratch.PeakBytes, scratch.Bytes));

    /// <summary>
    /// Takes the size of the last full snapshot as the peak, at the start and after a restore. The changes that build
    /// on that snapshot may have deleted most of it.
    /// </summary>
    public void MeasureSnapshot()
    {
        _peakBytes = _replica.Snapshots.NewestFullBytes;
        StartIfDue();
    }

    /// <summary>Frees what the applied commands have deleted. It also ends when the replica stops.</summary>
    /// <returns>Why the disk is too full for that; <see langword="null"/> if it is not.</returns>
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
        var cold = new ColdReads();
        var stateEnds = CancellationToken.None;
        while (await _reads.NextSliceAsync(_machine.Turns.LongReads, cancellationToken: stateEnds))
        {
            cancellationToken.ThrowIfCancellationRequested();
            stateEnds = _machine.StateEnds;
            values ??= new DeletedValues(_machine.State);
            if (_replica.Snapshots.IsSaving)
                await _replica.NextTurn.WaitAsync();
            else if (!await TryStepAsync(values, cold))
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

    /// <summary>Copies the values that the start has left in its snapshot, which may be obsolete by then.</summary>
    public void LoadSavedValues()
    {
        if (_machine.State.Scratch?.Saved is not { } saved)
            return;
        _replica.Background.Run(async stopping =>
        {
            await WaitUntilCaughtUpAsync(stopping);
            await saved.LoadAllAsync();
            await _replica.Storage.MaintainAsync();
        });
    }

    public void Dispose() => _readersTimer?.Dispose();

    /// <summary>Leaves the processor to the replay of the log, for an election timeout at most.</summary>
    private async Task WaitUntilCaughtUpAsync(CancellationToken stopping)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var timeout = _replica.Raft.Options.ElectionTimeout;
        using var timer = _time.CreateTimer(_ => End(), null, timeout, Timeout.InfiniteTimeSpan);
        using var onStop = stopping.Register(End);
        _replica.Condition.CaughtUp += End;
        if (!_replica.Condition.HasServed)
            await ended.Task;

        void End() => ended.TrySetResult();
    }

    private async ValueTask<bool> TryStepAsync(DeletedValues values, ColdReads cold)
    {
        try
        {
            bool hasStepped;
            using (_machine.Turns.LongReads.BeginSlice())
            using (cold.Enter(_machine.State))
            {
                hasStepped = values.Step();
                _machine.MeasureHistoryAgain();
            }

            await cold.LoadAsync();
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
        if (!_reclaiming.IsRunning && IsDue)
            _reclaiming.Start(RunAsync);
    }

    /// <summary>Whether a size has shrunk by over half, so that a rewrite writes less than it frees.</summary>
    private bool HasShrunk(long peakBytes, long bytes) =>
        peakBytes - bytes > Math.Max(bytes, _machine.Sizes.ShrunkBytes);

    private async Task RunAsync(CancellationToken stopping)
    {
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
        while (_callers.Count > 0 || (!stopping.IsCancellationRequested && IsDue));
    }

    private async Task<string?> TryReclaimAsync(bool wantsSnapshot)
    {
        try
        {
            // This needs no free space, and may make some.
            await DeleteUnusedAsync();
            if (wantsSnapshot && !_replica.IsStopped)
            {
                await ReplaceSnapshotAsync();
                await DeleteUnusedAsync();
            }
        }
        catch (DiskFullException full)
        {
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
        while (!_replica.IsStopped && (snapshots.IsSaving || !_replica.State.IsConsistent))
            await _replica.NextTurn.WaitAsync();
        _peakBytes = StateBytes;
        var index = _replica.Applied;
        if (_replica.IsStopped || index == default)
            return;

        await snapshots.TakeOptionalAsync();
        // A class may fail to save itself.
        while (!_replica.IsStopped && snapshots.Newest.Index >= index && snapshots.InForce.Index < index)
            await _replica.NextTurn.WaitAsync();
        WaitForReadersBefore(index);
    }

    /// <summary>
    /// Deletes the older snapshots once no transfer or backup reads them. A write would do that, but none may follow.
    /// </summary>
    private void WaitForReadersBefore(LogIndex index)
    {
        _readersTimer?.Dispose();
        if (_replica.IsStopped || !_replica.Snapshots.HasReaderBefore(index))
            return;
        _readersTimer = _time.CreateTimer(
            _ => CheckAgain(), null, _replica.Raft.Options.ElectionTimeout, Timeout.InfiniteTimeSpan);

        void CheckAgain()
        {
            _replica.Backups.ForgetIdleReaders();
            _ = _replica.Storage.MaintainAsync();
            WaitForReadersBefore(index);
        }
    }

    private async Task DeleteUnusedAsync()
    {
        while (!_replica.IsStopped && _machine.History.CanDrop)
            await _replica.NextTurn.WaitAsync();
        if (_replica.IsStopped)
            return;
        _replica.Backups.ForgetIdleReaders();
        await _replica.Storage.MaintainAsync();
        if (_machine.State.Scratch is { } scratch)
            await scratch.DiscardFreeAsync(static async () => await Task.Yield());
    }
}
