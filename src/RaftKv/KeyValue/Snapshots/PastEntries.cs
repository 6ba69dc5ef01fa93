namespace RaftKv.KeyValue;

/// <summary>
/// A consistent view of all entries in key order, at a position of the history (see <see cref="KvPast"/>). The history
/// has the old state of each key that changes later. Copies would double a store that is deleted during a snapshot.
/// </summary>
/// <param name="state">The state. It must keep the records from the position on.</param>
/// <param name="position">The first record that the view does not include.</param>
internal sealed class PastEntries(KvState state, long position) : IEntriesCut
{
    private readonly RangeCursor _keys = new(state, new KvScan(), position);
    private readonly Dictionary<KvKey, KvItem> _kept = [];
    private bool _hasEnded;

    /// <inheritdoc/>
    public KvItem Current { get; private set; }

    /// <summary>Keeps an entry that is about to change, if the history will lack its value.</summary>
    public void BeforeWrite(KvKey key, KvEntry? entry, KvChange change)
    {
        if (change == KvChange.Overwrite && entry?.LastRecord < position)
            _kept[key] = entry.Metadata with { Value = entry.Value };
    }

    /// <inheritdoc/>
    public CutStep MoveNext()
    {
        _hasEnded = _hasEnded || !_keys.MoveNext();
        if (_hasEnded)
            return CutStep.End;
        if (!_keys.TryRead(this, static (keys, entries) => entries.ReadAtPosition(keys.Entry), out var found))
            return CutStep.Nothing;
        if (found is not { } item)
            return CutStep.Absent;
        Current = item;
        return CutStep.Entry;
    }

    private KvItem? ReadAtPosition(KvEntry entry)
    {
        var change = state.History.FirstFrom(entry.LastRecord, position);
        if (change == 0)
            return _keys.IsDeleted ? null : entry.LiveItem;
        // The record may be on the disk, so read it only if it has an old state.
        if (state.History.IsCreation(change))
            return null;
        var key = entry.Key;
        return _kept.TryGetValue(key, out var kept) ? kept : state.History.Before(change, key, entry);
    }
}
