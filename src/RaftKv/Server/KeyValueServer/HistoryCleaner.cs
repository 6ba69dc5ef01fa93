namespace RaftKv.Server;

/// <summary>
/// Frees the compacted history that commands have left, a slice in each turn of the loop. So the memory comes back
/// even if no further command arrives.
/// </summary>
internal sealed class HistoryCleaner(KvServer server)
{
    private bool _isScheduled;

    /// <summary>Frees a slice soon, and further ones until nothing is left.</summary>
    public void Schedule()
    {
        if (_isScheduled || !server.StateMachine.History.CanDrop)
            return;
        _isScheduled = true;
        server.Node.Loop.Post(static cleaner => ((HistoryCleaner)cleaner!).FreeSlice(), this);
    }

    private void FreeSlice()
    {
        _isScheduled = false;
        // The end of a long command, or of a restore, schedules the next slice.
        if (server.Replica.IsStopped || !server.Replica.Snapshots.IsStateWhole)
            return;
        try
        {
            server.StateMachine.State.DropCompacted(server.StateMachine.Sizes.DeletedPerTurn);
        }
        catch (IOException fault)
        {
            // A block of the history could not be read from the disk.
            server.Replica.Fail(fault);
        }
    }
}
