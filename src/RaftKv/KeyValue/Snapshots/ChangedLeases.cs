namespace RaftKv.KeyValue;

/// <summary>The leases that were granted, renewed or ended since a snapshot. An ended one has a TTL of 0.</summary>
internal sealed class ChangedLeases
{
    private readonly SortedDictionary<long, (long TtlMs, long DueMs, bool IsInSnapshot)> _byId = [];

    public int Count => _byId.Count;

    /// <summary>The leases, in order of their ids.</summary>
    public IEnumerable<(long Id, long TtlMs, long DueMs)> All =>
        _byId.Select(lease => (lease.Key, lease.Value.TtlMs, lease.Value.DueMs));

    /// <summary>Notes a lease that was absent. A renewal removes its lease first.</summary>
    public void Added(long id, long ttlMs, long dueMs) => _byId[id] = (ttlMs, dueMs, _byId.ContainsKey(id));

    public void Removed(long id)
    {
        if (_byId.TryGetValue(id, out var lease) && !lease.IsInSnapshot)
            _byId.Remove(id);
        else
            _byId[id] = (0, 0, IsInSnapshot: true);
    }
}
