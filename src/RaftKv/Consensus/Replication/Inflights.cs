namespace RaftKv.Consensus;

/// <summary>
/// The unacknowledged AppendEntries to one follower: the last entry and the payload bytes of each. Acknowledgements are
/// cumulative, so this is a queue. It has a limit for messages and one for bytes.
/// </summary>
internal sealed class Inflights(int capacity, long maxBytes)
{
    private readonly (LogIndex LastIndex, long Bytes)[] _appends = new (LogIndex, long)[capacity];
    private int _start;

    public int Count { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>The number of appends that were acknowledged since <see cref="Clear"/>.</summary>
    public long Acknowledged { get; private set; }

    public bool IsFull => Count == _appends.Length || Bytes >= maxBytes;

    public void Add(LogIndex lastIndex, long bytes)
    {
        _appends[(_start + Count) % _appends.Length] = (lastIndex, bytes);
        Count++;
        Bytes += bytes;
    }

    /// <summary>Removes the appends whose entries are all at or before <paramref name="index"/>.</summary>
    public void AcknowledgeThrough(LogIndex index)
    {
        while (Count > 0 && _appends[_start].LastIndex <= index)
        {
            Bytes -= _appends[_start].Bytes;
            _start = (_start + 1) % _appends.Length;
            Count--;
            Acknowledged++;
        }
    }

    public void Clear() => (Count, Bytes, Acknowledged) = (0, 0, 0);
}
