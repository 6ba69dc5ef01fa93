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
    public async Task<(ReadOutcome Outcome, TResult? Answer)> AskAsync(
        Replica<TResult> replica, ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
    {
        var limitBytes = Math.Max(LeastLimitBytes, replica.Snapshots.MaxLogBytes / 2);
        if (_count >= replica.Raft.Options.MaxWaitingReads || _bytes >= limitBytes || disk.IsWaiting)
            return (new ReadOutcome(ReadStatus.Busy, replica.Raft.Leader), default);

        var answering = AnswerAsync(replica, query, cancellationToken);
        return answering.IsCompleted || await EndsBeforeDiskIsFullAsync(answering)
            ? await answering
            : (new ReadOutcome(ReadStatus.Busy, replica.Raft.Leader), default);
    }

    private async Task<bool> EndsBeforeDiskIsFullAsync(Task work)
    {
        var first = new TaskCompletionSource<bool>();
        using var full = disk.Token.Register(() => first.TrySetResult(false));
        work.GetAwaiter().OnCompleted(() => first.TrySetResult(true));
        return await first.Task;
    }

    private async Task<(ReadOutcome Outcome, TResult? Answer)> AnswerAsync(
        Replica<TResult> replica, ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
    {
        var barrier = replica.ReadAsync();
        _count++;
        _bytes += query.Length + OverheadBytes;
        try
        {
            var outcome = await barrier;
            if (outcome.Status != ReadStatus.Ready)
                return (outcome, default);
            var (isAnswered, answer) = await calls.EnqueueAsync(() => RunAsync(query, cancellationToken));
            return (isAnswered ? outcome : new ReadOutcome(ReadStatus.NoLeader, NodeId.None), answer);
        }
        finally
        {
            _count--;
            _bytes -= query.Length + OverheadBytes;
        }
    }

    private async Task<(bool IsAnswered, TResult? Answer)> RunAsync(
        ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
    {
        if (!calls.IsUsable)
            return default;
        cancellationToken.ThrowIfCancellationRequested();
        using var either = CancellationTokenSource.CreateLinkedTokenSource(calls.Stopping, cancellationToken);
        try
        {
            return (true, await calls.RunOffLoopAsync(() => machine.QueryAsync(query, either.Token).AsTask()));
        }
        catch (OperationCanceledException) when (calls.IsClosed)
        {
            return default;
        }
    }
}
