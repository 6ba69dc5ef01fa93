using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Tells the health check of each member about a full store that has no alarm. The store counts as full from a write
/// that is refused for its quota or memory until the size of its data changes, and for as long as its disks are full.
/// </summary>
internal sealed class FullStoreMonitor : IDisposable
{
    private readonly KvStateMachine _machine;
    private readonly NodeHealth _health;
    private readonly DiskManager _space;
    private readonly DiskGuard _disks;

    // Earlier refusals say nothing: the restart may have brought a larger quota.
    private readonly LogIndex _lastAtStart;
    private long? _fullAtBytes;
    private bool _areDisksFull;
    private long _repeatedWrites;

    public FullStoreMonitor(KvStateMachine machine, Raft raft, NodeHealth health, DiskManager space, DiskGuard disks)
    {
        _machine = machine;
        _health = health;
        _space = space;
        _disks = disks;
        _lastAtStart = raft.LastIndex;
        machine.Applied += OnApplied;
        machine.Restored += () => SetFullAt(null);
        space.Checked += OnDisksChecked;
    }

    private long DataBytes =>
        _machine.UsedBytes - _machine.State.Sessions.MemoryBytes + _machine.State.Class.MemoryBytes;

    public void Dispose()
    {
        _space.Checked -= OnDisksChecked;
        Set(fullAtBytes: null, areDisksFull: false);
    }

    private void OnDisksChecked() => Set(_fullAtBytes, _disks.IsFull);

    private void OnApplied(LogIndex index, KvCommand command, KvResult result)
    {
        // A retry gets the result of its first attempt, and so says nothing about the present store.
        var isRetry = _machine.RepeatedWrites != _repeatedWrites;
        _repeatedWrites = _machine.RepeatedWrites;
        // A class and a disk have room again without any change of the store's size, so others report those.
        var isRefused = result.Refusal?.Reason == KvReason.StoreFull && index > _lastAtStart && !isRetry;
        if (isRefused && command.Parts.Class is null && !RefusedWrite.Is(command))
            SetFullAt(DataBytes);
        else if (_fullAtBytes is { } bytes && (bytes != DataBytes || command.Operation == KvOperation.Compact))
            SetFullAt(null);
    }

    private void SetFullAt(long? bytes) => Set(bytes, _areDisksFull);

    private void Set(long? fullAtBytes, bool areDisksFull)
    {
        if (fullAtBytes.HasValue != _fullAtBytes.HasValue)
            _health.FullStores += fullAtBytes.HasValue ? 1 : -1;
        if (areDisksFull != _areDisksFull)
            _health.StoresOnFullDisks += areDisksFull ? 1 : -1;
        _fullAtBytes = fullAtBytes;
        _areDisksFull = areDisksFull;
    }
}
