namespace RaftKv.Etcd.Exit;

/// <summary>
/// Divides the memory for events into two halves. In the shared half, a stream takes a part of the free bytes without
/// a wait, but never all of them. A larger event waits for its turn in the other half, which takes any size. So slow
/// watchers cannot take all the room, and fast ones cannot keep them from their turns.
/// </summary>
internal sealed class EventRoom(ExitMemory memory, EtcdLimits limits)
{
    private long _sharedBytes;
    private long _turnBytes;

    public UnsentValues Values { get; } = new(limits);

    /// <summary>Whether the next turn may begin. Watches go on, one at a time, even in a node without memory.</summary>
    public bool HasTurn => _turnBytes == 0 || _turnBytes < Half;

    /// <summary>Both halves shrink when the node's other uses leave less than the share of events.</summary>
    private long Half => (_sharedBytes + _turnBytes + memory.FreeBytesForEvents) / 2;

    /// <summary>A stream's part of the shared half. It leaves as much to each other stream and a newcomer.</summary>
    public long PartBeside(int otherStreams) => Math.Max(0, Half - _sharedBytes) / (otherStreams + 2);

    /// <summary>Adds to one of the halves, or subtracts from it.</summary>
    public void Add(long bytes, bool isInTurn)
    {
        if (isInTurn)
            _turnBytes += bytes;
        else
            _sharedBytes += bytes;
    }
}
