using RaftKv.Scheduling;

namespace RaftKv.Etcd.Connections;

/// <summary>
/// The streams that Kestrel has for short calls on all connections of a member, in use or not. Any thread may use it.
/// </summary>
internal sealed class StreamBudget(MemoryAccount memory)
{
    /// <summary>The approximate memory of a stream in Kestrel.</summary>
    public const int StreamBytes = 8 * 1024;

    private long _streams;

    /// <summary>Whether any connection may get another stream.</summary>
    public bool HasRoom => Volatile.Read(ref _streams) * StreamBytes < memory.Policy.StreamBytes
        && memory.FreeBytesForWork(isSmall: false) >= StreamBytes;

    /// <summary>Adds streams, or subtracts them.</summary>
    public void Add(int streams) => Interlocked.Add(ref _streams, streams);
}
