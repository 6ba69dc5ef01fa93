using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Answers the queries of an <see cref="IAsyncStateMachine{TResult}"/>. A query joins the calls after its read barrier.
/// All calls before it apply only committed entries, so its answer is linearizable however long it waits.
/// </summary>
internal sealed class AsyncQueries<TResult>(
    IAsyncStateMachine<TResult> machine, MachineCalls calls, MachineDiskWait disk)
{
    /// <summary>The approximate memory of a waiting query without its bytes.</summary>
    private const int OverheadBytes = 1024;

    /// <summary>Queries may take this much memory even if the log gets very little.</summary>
    private const long LeastLimitBytes = 1 << 20;

    private int _count;
    private long _bytes;

    /// <summary>
    /// Answers a query. The answer is Busy if the waiting ones take half as much memory as the log may, or if the
    /// machine waits for disk space.
    /// </summary>
    public Task<(ReadOutcome Outcome, TResult? Answer)> AskAsync(
        Replica<TResult> replica, ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
    {
        var caller = new Caller(replica.Raft);
        var limitBytes = Math.Max(LeastLimitBytes, replica.Snapshots.MaxLogBytes / 2);
        if (_count >= replica.Raft.Options.MaxWaitingReads || _bytes >= limitBytes || disk.IsWaiting)
            caller.Refuse();
        else
            _ = ServeAsync(caller, replica.ReadAsync(), query, cancellationToken);
        return caller.Task;
    }

    private async Task ServeAsync(
        Caller caller, Task<ReadOutcome> barrier, ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
    {
        using var full = disk.Token.UnsafeRegister(static caller => ((Caller)caller!).Refuse(), caller);
        _count++;
        _bytes += query.Length + OverheadBytes;
        try
        {
            var outcome = await barrier;
            TResult? answer = default;
            if (outcome.Status == ReadStatus.Ready)
            {
                (var isAnswered, answer) = await calls.EnqueueAsync(() => RunAsync(caller, query, cancellationToken));
                outcome = isAnswered ? outcome : new ReadOutcome(ReadStatus.NoLeader, NodeId.None);
            }

            Release(query);
            caller.TrySetResult((outcome, answer));
        }
        catch (Exception failure)
        {
            Release(query);
            // A task that fails after its caller has left would be reported as unobserved.
            if (failure is OperationCanceledException && cancellationToken.IsCancellationRequested)
                caller.TrySetCanceled(cancellationToken);
            else
                caller.TrySetException(failure);
        }
    }

    /// <summary>Frees the place of a query before its caller runs, which may ask again.</summary>
    private void Release(ReadOnlyMemory<byte> query)
    {
        _count--;
        _bytes -= query.Length + OverheadBytes;
    }

    private async Task<(bool IsAnswered, TResult? Answer)> RunAsync(
        Caller caller, ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
    {
        // A caller that was refused meanwhile may have reused the memory of its query.
        if (!calls.IsUsable || caller.Task.IsCompleted)
            return default;
        cancellationToken.ThrowIfCancellationRequested();
        // The same can happen while the machine reads the query.
        var own = query.ToArray();
        using var either = CancellationTokenSource.CreateLinkedTokenSource(calls.Stopping, cancellationToken);
        try
        {
            return (true, await calls.RunOffLoopAsync(() => machine.QueryAsync(own, either.Token).AsTask()));
        }
        catch (OperationCanceledException) when (calls.IsClosed)
        {
            return default;
        }
    }

    private sealed class Caller(Raft raft) : TaskCompletionSource<(ReadOutcome Outcome, TResult? Answer)>
    {
        public void Refuse() => TrySetResult((new ReadOutcome(ReadStatus.Busy, raft.Leader), default));
    }
}
