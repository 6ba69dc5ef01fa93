using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Makes a store's snapshots shorter when disk space is short. The leader compacts the history if a write needs that.
/// Each member forgets the values that the oldest revision has deleted, because a full store makes no revision that
/// would let a compaction drop them.
/// </summary>
/// <param name="replica">The store's replica.</param>
/// <param name="machine">Its state.</param>
/// <param name="space">Runs the rounds.</param>
/// <param name="guard">Has the limit of the history.</param>
/// <param name="compactSoon">Lets the leader apply that limit.</param>
/// <param name="forgetDeletedValues">Forgets those values, in slices.</param>
internal sealed class TightDiskCleaner(
    IReplica replica, KvStateMachine machine, DiskManager space, DiskGuard guard, Action compactSoon,
    Func<CancellationToken, Task> forgetDeletedValues) : IDisposable
{
    private readonly BackgroundJob _forgetting = new(replica.Background);

    public void Start()
    {
        space.Measured += OnMeasured;
        space.Checked += OnChecked;
    }

    public void Dispose()
    {
        space.Measured -= OnMeasured;
        space.Checked -= OnChecked;
    }

    private void OnMeasured()
    {
        if (!replica.IsStopped)
            guard.AskForCutIfNeeded();
    }

    private void OnChecked()
    {
        if (replica.IsStopped)
            return;
        if (guard.LimitHistory())
            compactSoon();
        var oldestRevisionBytes = machine.SettledHistoryBytes - machine.CompactableBytes;
        if (space.Own.IsAboutToLast && space.Account.Balance is var balance
            && oldestRevisionBytes > balance.PartOf(balance.FloorBytes))
            _forgetting.Start(forgetDeletedValues);
    }
}
