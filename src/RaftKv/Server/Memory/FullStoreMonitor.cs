using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Tells the health check of each member about a full store that has no alarm. The store counts as full from a write
/// that is refused for lack of space until the size of its data changes.
/// </summary>
internal sealed class FullStoreMonitor : IDisposable
{
    private readonly KvStateMachine _machine;
    private readonly NodeHealth _health;

    // Earlier refusals say nothing: the restart may have brought a larger quota.
    private readonly LogIndex _lastAtStart;
    private long? _fullAtBytes;

    public FullStoreMonitor(KvStateMachine machine, Raft raft, NodeHealth health)
    {
        _machine = machine;
        _health = health;
        _lastAtStart = raft.LastIndex;
        machine.Applied += OnApplied;
        machine.Restored += () => SetFullAt(null);
    }

    private long DataBytes =>
        _machine.UsedBytes - _machine.State.Sessions.MemoryBytes + _machine.State.Class.MemoryBytes;

    public void Dispose() => SetFullAt(null);

    private void OnApplied(LogIndex index, KvCommand command, KvResult result)
    {
        // A class has room again without any change of its size, so its leader reports that by itself.
        if (result.Refusal?.Reason == KvReason.StoreFull && index > _lastAtStart && command.Parts.Class is null)
            SetFullAt(DataBytes);
        else if (_fullAtBytes is { } bytes && (bytes != DataBytes || command.Operation == KvOperation.Compact))
            SetFullAt(null);
    }

    private void SetFullAt(long? bytes)
    {
        if (bytes.HasValue != _fullAtBytes.HasValue)
            _health.FullStores += bytes.HasValue ? 1 : -1;
        _fullAtBytes = bytes;
    }
}
