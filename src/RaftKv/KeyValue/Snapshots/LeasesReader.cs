namespace RaftKv.KeyValue;

/// <summary>Reads the leases of one snapshot; see <see cref="KvSnapshot"/>.</summary>
/// <param name="state">The state, which gets the leases.</param>
/// <param name="isChanges">Whether the snapshot has the changes since that state.</param>
internal sealed class LeasesReader(KvState state, bool isChanges)
{
    private readonly SortedSet<long> _ended = [];
    private long? _last;
    private ulong _left;

    public bool IsChanges => isChanges;

    public bool IsComplete => _left == 0;

    /// <summary>Reads the header's part: the number of leases, and before version 9 all of them.</summary>
    public void ReadHeader(ref SpanReader reader)
    {
        _left = reader.Varint("number of leases");
        if (SnapshotParts.AreIn(state))
            return;
        _ended.UnionWith(state.Leases.All.Select(lease => lease.Id));
        while (!IsComplete)
            ReadLease(ref reader, mayHaveEnded: false);
    }

    /// <summary>Reads the leases in a block.</summary>
    public void Read(ref SpanReader reader)
    {
        while (reader.Remaining > 0 && !IsComplete)
            ReadLease(ref reader, mayHaveEnded: isChanges);
    }

    /// <summary>Removes the leases that have ended, after the changes have deleted their keys.</summary>
    public void RemoveEnded(ref SpanReader reader)
    {
        foreach (var lease in _ended)
        {
            if (state.Leases.FirstKeyOf(lease) is not null)
                throw reader.Malformed("lease", $"{lease} has ended, but not its keys");
            state.Leases.Remove(lease);
        }
    }

    private void ReadLease(ref SpanReader reader, bool mayHaveEnded)
    {
        var id = (long)reader.Varint("lease");
        if (id == 0 || id <= _last)
            throw reader.Malformed("lease", $"is {id}");
        _last = id;
        _left--;
        var leastMs = mayHaveEnded && state.Leases.Contains(id) ? 0 : 1;
        var ttlMs = reader.Number("time to live", leastMs, (long)KvLimits.LongestLease.TotalMilliseconds);
        if (ttlMs == 0)
        {
            _ended.Add(id);
            return;
        }

        _ended.Remove(id);
        state.Leases.Set(id, ttlMs, reader.Number("end of a lease", 1, long.MaxValue));
    }
}
