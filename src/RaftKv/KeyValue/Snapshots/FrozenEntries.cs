namespace RaftKv.KeyValue;

/// <summary>
/// A consistent view of the entries in key order, for a reader that takes its time. It copies nothing in advance.
/// Before the store changes an entry that has not been read yet, it saves the old value here (copy on write). So the
/// cut needs memory only for values that were overwritten.
/// </summary>
internal sealed class FrozenEntries : IEntriesCut
{
    private readonly SortedDictionary<KvKey, KvEntry?> _saved = [];
    private readonly ScratchSpace? _space;
    private readonly IEnumerator<KvEntry> _walk;
    private KvKey? _last;
    private bool _walkEnded;
    private bool _isAhead;

    public FrozenEntries(IKvStore store, ScratchSpace? space) =>
        (_walk, _space) = (store.InKeyOrder().GetEnumerator(), space);

    /// <inheritdoc/>
    public KvItem Current { get; private set; }

    /// <summary>The memory of the saved entries that cannot move to the disk.</summary>
    public long SavedBytes { get; private set; }

    /// <summary>Saves the old entry before a key is changed, added or removed; null if the key was absent.</summary>
    public void BeforeWrite(KvKey key, KvEntry? entry)
    {
        if ((_last is not null && key <= _last) || _saved.ContainsKey(key))
            return;
        var copy = entry?.Copy(_space);
        _saved.Add(key, copy);
        SavedBytes += copy?.ResidentBytes ?? 0;
    }

    /// <summary>Frees what was not read.</summary>
    public void Drop()
    {
        foreach (var entry in _saved.Values)
            entry?.Drop();
    }

    /// <inheritdoc/>
    public CutStep MoveNext()
    {
        if (!_isAhead && !_walkEnded)
        {
            _walkEnded = !_walk.MoveNext();
            _isAhead = !_walkEnded;
        }

        using var saved = _saved.GetEnumerator();
        var hasSaved = saved.MoveNext();
        if (!hasSaved && _walkEnded)
            return CutStep.End;
        // If a key was written since the cut, its saved value is the right one and the store's value is not.
        var order = !hasSaved ? 1 : _walkEnded ? -1 : saved.Current.Key.CompareTo(_walk.Current.Key);
        if (order >= 0)
            _isAhead = false;
        if (order > 0)
        {
            Current = _walk.Current.LiveItem;
            _last = Current.Key;
            return CutStep.Entry;
        }

        var (key, entry) = saved.Current;
        _saved.Remove(key);
        SavedBytes -= entry?.ResidentBytes ?? 0;
        Current = entry?.LiveItem ?? default;
        entry?.Drop();
        _last = key;
        return entry is null ? CutStep.Absent : CutStep.Entry;
    }
}
