using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Server;

/// <summary>
/// Lets a replica run an <see cref="IAsyncStateMachine{TResult}"/>. The state counts as applied in part until the
/// replica has taken all results of a batch, so the log is the queue of commands. Cuts and restores queue behind it.
/// </summary>
internal sealed class AsyncMachine<TResult> : IReplicaMachine<TResult>, IReplicaOwner
{
    private readonly IAsyncStateMachine<TResult> _machine;
    private readonly MachineCalls _calls;
    private readonly TimeProvider _time;
    private readonly AsyncQueries<TResult> _queries;
    private (CommandBatch<TResult> Batch, Task Ended)? _running;
    private AsyncCut? _cut;
    private AsyncRestore? _restore;

    public AsyncMachine(IAsyncStateMachine<TResult> machine, NodePlatform platform)
    {
        _machine = machine;
        _time = platform.Time;
        _calls = new MachineCalls(platform);
        DiskWait = new MachineDiskWait(() => machine.WaitsForDiskSpace, _calls, platform);
        _calls.Began += DiskWait.Watch;
        _queries = new AsyncQueries<TResult>(machine, _calls, DiskWait);
    }

    public bool CanCutChanges => false;

    public bool RunsOffLoop => true;

    public IReplicaOwner Owner => this;

    public MachineDiskWait DiskWait { get; }

    /// <summary>The size after the last change. The machine itself may be in the middle of the next one.</summary>
    public long StateBytes { get; private set; }

    /// <summary>The hash after the last change.</summary>
    public ulong StateHash { get; private set; }

    public bool IsApplying => _running is not null;

    public bool IsWorkerBusy => _running is { Ended.IsCompleted: false };

    public string? WhyReadsWait =>
        IsWorkerBusy ? "the state machine still catches up, or a slow command or query holds it up" : null;

    public string? LackOfSpace => DiskWait.IsWaiting ? MachineDiskWait.Problem : null;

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

    public Task ApplyAsync(LogEntry command)
    {
        var batch = new CommandBatch<TResult>();
        batch.Add(command);
        return RunAsync(batch);
    }

    /// <summary>The first command begins a batch. Later calls return its results in their order.</summary>
    public bool TryApply(in LogEntry command, ICommandFeed feed, out TResult result)
    {
        var (batch, ended) = _running ??= Begin(command, feed);
        if (!ended.IsCompleted)
        {
            result = default!;
            return false;
        }

        ended.GetAwaiter().GetResult();
        result = batch.TakeResult();
        if (batch.ResultCount == 0)
            _running = null;
        return true;
    }

    public Task<(ReadOutcome Outcome, TResult? Answer)> QueryAsync(
        Replica<TResult> replica, ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
        _queries.AskAsync(replica, query, cancellationToken);

    public ISnapshotCut Cut(bool isChanges = false) => _cut = AsyncCut.Begin(_machine, _calls);

    public ISnapshotRestore BeginRestore()
    {
        // The snapshot also contains the batch that may still run, so nobody needs its results.
        _running = null;
        return _restore = new AsyncRestore(_calls, snapshot => ChangeAsync(async () =>
        {
            await _machine.RestoreAsync(snapshot, _calls.Stopping);
            return true;
        }));
    }

    public void Close()
    {
        _calls.Close();
        DiskWait.Close();
        _restore?.Abort();
        _cut?.Dispose();
    }

    public Task WaitForCallsAsync() => _calls.EnqueueAsync(() => Task.FromResult(true));

    public Task ReleaseAsync()
    {
        Close();
        return _calls.EnqueueAsync(() => _calls.RunOffLoopAsync(async () =>
        {
            await UserObjects.DisposeAsync(_machine);
            return true;
        }));
    }

    private (CommandBatch<TResult> Batch, Task Ended) Begin(LogEntry command, ICommandFeed feed)
    {
        var batch = new CommandBatch<TResult>();
        batch.Add(command);
        while (!batch.IsFull && feed.NextInBatch(command.Index) is { } next)
            batch.Add(command = next);
        var ended = RunAsync(batch);
        if (!ended.IsCompleted)
            ended.GetAwaiter().OnCompleted(feed.BatchEnded);
        return (batch, ended);
    }

    /// <summary>Applies the first commands of a batch, or all. The batch then has their results.</summary>
    private Task<bool> RunAsync(CommandBatch<TResult> batch) =>
        ChangeAsync(() => batch.ApplyAsync(_machine, _time, _calls.Stopping));

    private async Task<T> ChangeAsync<T>(Func<ValueTask<T>> change)
    {
        (var result, StateBytes, StateHash) = await _calls.EnqueueChangeAsync(
            async () => (await change(), _machine.StateBytes, _machine.StateHash));
        return result;
    }
}
