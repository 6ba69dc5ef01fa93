using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Estimates the size at which the store refuses to grow: its quota, or less if the memory runs out first. The estimate
/// is made on the loop and kept, because metrics are read on other threads.
/// </summary>
internal sealed class StoreCapacity : IDisposable
{
    private readonly KvStateMachine _machine;
    private readonly MemoryGuard _memory;
    private readonly LiveSettings _settings;
    private readonly HeapMonitor _heap;

    // The size of the store at the last estimate.
    private long _usedBytes;

    // The size at which the memory is full; 0: no voter has a limit.
    private long _fullAtBytes;

    public StoreCapacity(KvStateMachine machine, MemoryGuard memory, LiveSettings settings, HeapMonitor heap)
    {
        _machine = machine;
        _memory = memory;
        _settings = settings;
        _heap = heap;
        machine.Applied += OnApplied;
        // The members and their memory also change while the store does not.
        heap.Measured += Estimate;
    }

    /// <summary>The size, in the bytes that count towards the quota; 0: no limit. Any thread may read it.</summary>
    public long Bytes => LowerLimit(_settings.Limits.MaxStoreBytes, _fullAtBytes);

    /// <summary>The same for all shards of the node together, from their total size. Call it on the loop.</summary>
    public long OfNodeAt(long usedBytes) => LowerLimit(_machine.QuotaBytes, EstimateAt(usedBytes));

    public void Dispose() => _heap.Measured -= Estimate;

    private static long LowerLimit(long quota, long fullAt) =>
        quota == 0 || fullAt == 0 ? Math.Max(quota, fullAt) : Math.Min(quota, fullAt);

    private void OnApplied(LogIndex index, KvCommand command, KvResult result)
    {
        // An estimate for each entry would slow down writes.
        if (Math.Abs(_machine.UsedBytes - _usedBytes) > _usedBytes / 100)
            Estimate();
    }

    private void Estimate()
    {
        _usedBytes = _machine.UsedBytes;
        _fullAtBytes = EstimateAt(_usedBytes);
    }

    /// <summary>Assumes that the store grows by data like the present data.</summary>
    private long EstimateAt(long usedBytes)
    {
        if (_memory.SmallestVoter.Bytes == 0)
            return 0;
        var freeMemory = Math.Max(0, _memory.FreeBytes);
        var usedMemory = Math.Max(1, _memory.ShareBytes - freeMemory);
        // Values on the disk raise this ratio. In a nearly empty store, the fixed memory would push it far below 1.
        var sizePerMemory = Math.Max(1, (double)usedBytes / usedMemory);
        return Math.Max(1, (long)(usedBytes + (freeMemory * sizePerMemory)));
    }
}
