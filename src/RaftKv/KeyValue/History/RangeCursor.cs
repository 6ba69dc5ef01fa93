namespace RaftKv.KeyValue;

/// <summary>
/// Walks a range as it was at a position of the history (see <see cref="KvPast"/>). The state may change between two
/// steps. A step also stops at a key that did not exist then, so that each step is short.
/// </summary>
internal sealed class RangeCursor(KvState state, KvScan range, long position)
{
    private readonly KvKey? _single = range.Single;

    // Each stands on its next entry; null: it has no more.
    private IEnumerator<KvEntry>? _present;
    private IEnumerator<KvEntry>? _deleted;
    private KvEntry? _entry;

    // The state's changes when the enumerations began.
    private long _changes = -1;

    /// <summary>Whether to stop at deleted keys even if nothing has changed since the position.</summary>
    public bool VisitsDeleted { get; init; }

    /// <summary>The key's entry as it is now.</summary>
    public KvEntry Entry => _entry!;

    /// <summary>Whether the key is absent now.</summary>
    public bool IsDeleted { get; private set; }

    /// <summary>The key at the position. A key that the range hides does not exist.</summary>
    public KvVersion Version => range.Hides(Entry.KeyBytes) ? default : state.Past.At(Entry, IsDeleted, position);

    private bool NeedsDeleted => VisitsDeleted || position < state.History.End;

    /// <summary>Moves to the next key. Do not call it again after the end.</summary>
    public bool MoveNext()
    {
        if (_single is not null)
            return _entry is null && Find(_single);
        // A change may have moved a key between the present and the deleted ones.
        if (_changes != state.Changes)
            Seek(_entry?.Key.Next ?? range.First);
        IsDeleted = _deleted is not null
            && (_present is null || _deleted.Current.KeyBytes.SequenceCompareTo(_present.Current.KeyBytes) < 0);
        ref var source = ref IsDeleted ? ref _deleted : ref _present;
        if (source is null)
            return false;
        _entry = source.Current;
        if (!source.MoveNext())
            source = null;
        return range.Reaches(_entry.KeyBytes);
    }

    private static IEnumerator<KvEntry>? Begin(IKvStore store, KvKey from)
    {
        var entries = store.InKeyOrder(from).GetEnumerator();
        return entries.MoveNext() ? entries : null;
    }

    private bool Find(KvKey key)
    {
        _entry = state.Store.Find(key);
        IsDeleted = _entry is null;
        if (IsDeleted && NeedsDeleted)
            _entry = state.Deleted.Find(key);
        return _entry is not null;
    }

    private void Seek(KvKey from)
    {
        _changes = state.Changes;
        _present = Begin(state.Store, from);
        _deleted = NeedsDeleted ? Begin(state.Deleted, from) : null;
    }
}
