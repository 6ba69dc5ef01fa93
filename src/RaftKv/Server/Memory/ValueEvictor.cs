using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Lets values leave after another use of the memory has grown, has them written, and releases those of closed stores.
/// It does a slice in each turn of the loop.
/// </summary>
internal sealed class ValueEvictor(ValueMemory values, IReplicaLoop replica, TurnShare share, HeapMonitor heap)
    : IDisposable
{
    private readonly BackgroundJob _eviction = new(replica.Background);

    // If other uses grow faster than the slices shrink the values, the next slice gets back to this total.
    private long _mostTotalBytes;

    private long StayingBytes => values.Account.TotalBytes - values.Unwritten.LeavingBytes;

    /// <summary>Begins to evict for all stores of the node.</summary>
    public void Start()
    {
        values.Evictors.Add(Schedule);
        values.IsLackOfRoom = DiskFullException.IsCauseOf;
        // Watches, connections and requests grow without telling the values, some of them on other threads.
        heap.Measured += Schedule;
    }

    /// <summary>Evicts from the next turn on, until the values fit.</summary>
    public void Schedule()
    {
        if (_eviction.IsRunning || !values.NeedsEvictor)
            return;
        _mostTotalBytes = Math.Max(StayingBytes, values.Account.Policy.WhileEvictingBytes);
        _eviction.Post(EvictSlice);
    }

    /// <summary>Leaves the rest of the work to another store of the node.</summary>
    public void Dispose()
    {
        heap.Measured -= Schedule;
        values.RemoveEvictor(Schedule);
    }

    private void EvictSlice()
    {
        if (replica.IsStopped)
        {
            Dispose();
            return;
        }

        // This does not wait for the share: the reads that use it up may be those that need the memory.
        using var slice = share.BeginSlice();
        values.ContinueReleasing(values.Sizes.SliceWork);
        values.Evict(values.Sizes.EvictedBytes + Math.Max(0, StayingBytes - _mostTotalBytes));
        if (values.Unwritten.AreDue)
            replica.Background.Run(_ => values.Unwritten.WriteNextAsync(), then: Schedule);
        Schedule();
    }
}
