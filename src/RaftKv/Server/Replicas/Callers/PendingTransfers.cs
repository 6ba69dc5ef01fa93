using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>The callers that wait for a transfer of leadership.</summary>
internal sealed class PendingTransfers
{
    private readonly SortedDictionary<long, TaskCompletionSource<TransferStatus>> _callers = [];
    private long _last;

    /// <summary>Adds a caller.</summary>
    /// <returns>The number by which the core names the transfer.</returns>
    public long Register(out Task<TransferStatus> outcome)
    {
        var caller = new TaskCompletionSource<TransferStatus>();
        _callers.Add(++_last, caller);
        outcome = caller.Task;
        return _last;
    }

    /// <summary>Answers a caller. Its callback may dispose the replica, which answers the remaining ones.</summary>
    public void Decide(long number, TransferStatus status)
    {
        if (_callers.Remove(number, out var caller))
            caller.TrySetResult(status);
    }

    /// <summary>Answers all callers, because the replica has stopped.</summary>
    public void Stop()
    {
        foreach (var caller in _callers.Values.ToArray())
            caller.TrySetResult(TransferStatus.NotLeader);
    }
}
