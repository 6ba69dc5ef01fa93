using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Server;

/// <summary>
/// Lets a replica run an <see cref="IAsyncStateMachine{TResult}"/>. A command counts as applied in part until its call
/// has ended, so the log is the queue of commands. Cuts and restores queue behind the running call.
/// </summary>
internal sealed class AsyncMachine<TResult> : IStateMachine<TResult>, IAppliesInSlices<TResult>, IReplicaOwner
{
    private readonly IAsyncStateMachine<TResult> _machine;
    private readonly MachineCalls _calls;
    private Task<TResult>? _apply;
    private AsyncCut? _cut;
    private AsyncRestore? _restore;

    public AsyncMachine(IAsyncStateMachine<TResult> machine, NodePlatform platform)
    {
        _machine = machine;
        _calls = new MachineCalls(platform);
        Queries = new AsyncQueries<TResult>(machine, _calls);
    }

    public AsyncQueries<TResult> Queries { get; }

    /// <summary>Called when a command has ended, so that the replica fetches its result.</summary>
    public Action CommandEnded { get; set; } = static () => { };

    /// <summary>The size after the last change. The machine itself may be in the middle of the next one.</summary>
    public long StateBytes { get; private set; }

    /// <summary>The hash after the last change.</summary>
    public ulong StateHash { get; private set; }

    public bool IsApplying => _apply is not null;

    public bool IsWorkerBusy => _apply is { IsCompleted: false };

    public string? WhyReadsWait =>
        IsWorkerBusy ? "the state machine still catches up, or a slow command or query holds it up" : null;

    /// <summary>Makes a restore wait until the stream of the last cut is no longer read.</summary>
    public bool HoldsOneState => true;

    /// <summary>The restore itself replaces the state.</summary>
    public void DropState()
    {
    }

    public string? WhyUnreadable(ReadOnlyMemory<byte> command) => _machine.WhyUnreadable(command);

    public Task ClearAsync() => ChangeAsync(async () =>
    {
        await _machine.ClearAsync(_calls.Stopping);
        return true;
    });

    public Task<TResult> ApplyAsync(LogIndex index, ReadOnlyMemory<byte> command) =>
        ChangeAsync(() => _machine.ApplyAsync(index, command, _calls.Stopping));

    public bool TryApply(LogIndex index, ReadOnlyMemory<byte> command, out TResult result)
    {
        if (_apply is null)
        {
            _apply = ApplyAsync(index, command);
            if (!_apply.IsCompleted)
                _apply.GetAwaiter().OnCompleted(CommandEnded);
        }

        if (_apply is not { IsCompleted: true } ended)
        {
            result = default!;
            return false;
        }

        _apply = null;
        result = ended.GetAwaiter().GetResult();
        return true;
    }

    TResult IStateMachine<TResult>.Apply(LogIndex index, ReadOnlyMemory<byte> command) =>
        throw new NotSupportedException("Use ApplyAsync or TryApply.");

    TResult IStateMachine<TResult>.Query(ReadOnlyMemory<byte> query) => throw new NotSupportedException("Use Queries.");

    public ISnapshotCut Cut() => _cut = AsyncCut.Begin(_machine, _calls);

    public ISnapshotRestore BeginRestore()
    {
        // The snapshot also contains the command that may still run, so nobody needs its result.
        _apply = null;
        return _restore = new AsyncRestore(_calls, snapshot => ChangeAsync(async () =>
        {
            await _machine.RestoreAsync(snapshot, _calls.Stopping);
            return true;
        }));
    }

    /// <summary>Cancels the running call, and lets no other one begin.</summary>
    public void Close()
    {
        _calls.Close();
        _restore?.Abort();
        _cut?.Dispose();
    }

    public Task WaitForCallsAsync() => _calls.EnqueueAsync(() => Task.FromResult(true));

    /// <summary>Ends the calls, and then disposes the user's machine if it can be disposed.</summary>
    public Task ReleaseAsync()
    {
        Close();
        return _calls.EnqueueAsync(() => _calls.RunOffLoopAsync(async () =>
        {
            await UserObjects.DisposeAsync(_machine);
            return true;
        }));
    }

    private async Task<T> ChangeAsync<T>(Func<ValueTask<T>> change)
    {
        (var result, StateBytes, StateHash) = await _calls.EnqueueChangeAsync(
            async () => (await change(), _machine.StateBytes, _machine.StateHash));
        return result;
    }
}
