namespace RaftKv.KeyValue;

/// <summary>
/// A consistent view of the entries in key order, in a store without history. It copies nothing in advance. Before the
/// store changes an entry that has not been read yet, it saves the old value here (copy on write).
/// </summary>
internal sealed class FrozenEntries : IEntriesCut
{
    /// <summary>The memory of a node of the dictionary, and of its key without the bytes.</summary>
    private const int NodeBytes = 104;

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

    /// <inheritdoc/>
    public long SavedBytes { get; private set; }

    /// <inheritdoc/>
    public void BeforeWrite(KvKey key, KvEntry? entry, KvChange change)
    {
        if ((_last is not null && key <= _last) || _saved.ContainsKey(key))
            return;
        var copy = entry?.Copy(_space);
        _saved.Add(key, copy);
        SavedBytes += NodeBytes + key.Length + (copy?.ResidentBytes ?? 0);
    }

    /// <inheritdoc/>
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
        SavedBytes -= NodeBytes + key.Length + (entry?.ResidentBytes ?? 0);
        Current = entry?.LiveItem ?? default;
        entry?.Drop();
        _last = key;
        return entry is null ? CutStep.Absent : CutStep.Entry;
    }
}
