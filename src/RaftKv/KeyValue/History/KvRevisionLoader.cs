namespace RaftKv.KeyValue;

/// <summary>
/// Fills an empty store with the versions of keys from another store, which keep their revisions. It is the opposite of
/// <see cref="KvRevisionReader"/>.
/// </summary>
internal sealed class KvRevisionLoader
{
    private readonly KvState _state;

    // Old versions of keys name leases that have ended since. These exist until the end of the load.
    private readonly List<long> _endedLeases = [];

    /// <param name="state">The empty state.</param>
    /// <param name="oldestRevision">The oldest revision that can be read; at least 1.</param>
    public KvRevisionLoader(KvState state, long oldestRevision)
    {
        _state = state;
        state.BeginHistory();
        state.Revision = oldestRevision;
        state.Compact(oldestRevision);
    }

    /// <summary>Adds a lease, before any key. Its remaining time begins with the first leader.</summary>
    public void AddLease(long id, long ttlMs, long remainingMs) => _state.Leases.Set(id, ttlMs, remainingMs);

    /// <summary>Moves the revision of the store ahead, without a change.</summary>
    public void Reach(long revision) => _state.Revision = Math.Max(_state.Revision, revision);

    /// <summary>Adds the next version of a key, in the order of the revisions. A deletion has version 0.</summary>
    public void Add(KvItem item)
    {
        var (key, isDelete) = (item.Key, item.Version == 0);
        Reach(item.ModRevision);
        if (item.Lease != 0 && !_state.Leases.Contains(item.Lease))
        {
            _endedLeases.Add(item.Lease);
            AddLease(item.Lease, 1, 1);
        }

        var entry = _state.Store.Find(key);
        // Only the oldest revision can delete a key whose earlier version is unknown.
        var isChange = item.ModRevision > _state.OldestRevision
            ? entry is not null || !isDelete
            : item.ModRevision == _state.OldestRevision;
        var record = (entry ?? _state.Deleted.Find(key))?.LastRecord ?? 0;
        if (isChange)
            record = _state.History.Add(
                item.ModRevision, key, entry, record, isDelete ? KvChange.Delete : KvChange.Replace);
        _state.Set(key, isDelete ? null : item, record);
        _state.Memory.MeasureRestore(reservedBytes: 0);
    }

    /// <summary>Adds a key that has existed from the beginning, and is in no change.</summary>
    public void AddUnchanged(KvKey key, ReadOnlyMemory<byte> value) =>
        _state.Set(key, new KvItem(key, value) { CreateRevision = 1, ModRevision = 1, Version = 1 }, 0);

    /// <summary>Ends the load.</summary>
    /// <exception cref="InvalidDataException">A key has a lease that does not exist.</exception>
    public void Complete()
    {
        foreach (var id in _endedLeases)
        {
            if (_state.Leases.FirstKeyOf(id) is { } key)
                throw new InvalidDataException(
                    $"the key {key.Quoted()} has the lease {id:x}, which does not exist. Put it again without one");
            _state.Leases.Remove(id);
        }
    }
}
