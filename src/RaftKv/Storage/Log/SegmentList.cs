namespace RaftKv.Storage;

/// <summary>The segments on disk, and how many groups still need entries in each.</summary>
internal sealed class SegmentList
{
    private readonly List<int> _users = [];
    private long _oldest = 1;

    /// <summary>The sequence number of the oldest segment.</summary>
    public long Oldest => _oldest;

    /// <summary>The sequence number of the newest segment; 0 if there is none.</summary>
    public long Newest => _users.Count == 0 ? 0 : _oldest + _users.Count - 1;

    /// <summary>The number of segments.</summary>
    public int Count => _users.Count;

    /// <summary>Whether the oldest segment is no longer needed. The newest segment always stays.</summary>
    public bool HasObsolete => _users.Count > 1 && _users[0] == 0;

    /// <summary>Adds the next segment. The first one may have any number.</summary>
    public void Add(long sequence)
    {
        if (_users.Count == 0)
            _oldest = sequence;
        _users.Add(0);
    }

    /// <summary>Another group has entries in a segment.</summary>
    public void AddUser(long sequence) => _users[(int)(sequence - _oldest)]++;

    /// <summary>A group no longer needs its entries in a segment.</summary>
    public void RemoveUser(long sequence) => _users[(int)(sequence - _oldest)]--;

    /// <summary>Removes the oldest segment from the list if it is no longer needed.</summary>
    public bool TryTakeObsolete(out long sequence)
    {
        sequence = _oldest;
        if (!HasObsolete)
            return false;
        _users.RemoveAt(0);
        _oldest++;
        return true;
    }
}
