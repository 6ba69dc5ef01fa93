using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Frees the compacted history that commands have left, a slice in each turn of the loop. So the memory comes back
/// even if no further command arrives.
/// </summary>
internal sealed class HistoryCleaner
{
    private readonly IReplicaLoop _replica;
    private readonly KvStateMachine _machine;
    private readonly DiskReclaimer _disk;
    private readonly BackgroundJob _cleaning;
    private readonly ColdReads _cold = new();

    public HistoryCleaner(IReplicaLoop replica, KvStateMachine machine, DiskReclaimer disk)
    {
        _replica = replica;
        _machine = machine;
        _disk = disk;
        _cleaning = new BackgroundJob(replica.Background);
        machine.RecordsReleased += Schedule;
        machine.Restored += Schedule;
    }

    /// <summary>Frees a slice soon, and further ones until nothing is left.</summary>
    public void Schedule()
    {
        if (!_cleaning.IsRunning && _machine.History.CanDrop)
            _cleaning.Post(FreeSlice, _machine.Turns.Applying);
    }

    private void FreeSlice()
    {
        // The end of a long command, or of a restore, schedules the next slice.
        if (_replica.IsStopped || !_replica.State.IsConsistent)
            return;
        if (_cold.IsWaiting)
        {
            _cleaning.Start(_ => _cold.LoadAsync(), then: Schedule);
            return;
        }

        using (_cold.Enter(_machine.State))
            _machine.DropCompacted();
        _disk.HistoryFreed();
    }
}
