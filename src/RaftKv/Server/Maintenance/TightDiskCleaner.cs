using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Makes a store's snapshots shorter when disk space is short. The leader compacts the history early. Each member
/// forgets the values that the oldest revision has deleted, because a full store makes no revision that would let a
/// compaction drop them.
/// </summary>
internal sealed class TightDiskCleaner(
    IReplicaLoop replica, KvStateMachine machine, DiskMonitor monitor, DiskGuard guard, LeaderMaintenance maintenance,
    DiskReclaimer reclaimer) : IDisposable
{
    private readonly BackgroundJob _forgetting = new(replica.Background);

    public void Start() => monitor.Checked += Check;

    public void Dispose() => monitor.Checked -= Check;

    private void Check()
    {
        if (replica.IsStopped)
            return;
        if (guard.LimitHistory())
            maintenance.ScheduleCheck();
        var oldestRevisionBytes = machine.SettledHistoryBytes - machine.CompactableBytes;
        if (monitor.IsAboutToLast && oldestRevisionBytes > machine.Sizes.FewChangedBytes)
            _forgetting.Start(reclaimer.ForgetDeletedValuesAsync);
    }
}
