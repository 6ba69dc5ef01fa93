using System.Diagnostics.CodeAnalysis;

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
    private bool _repeats;

    // It doubles with each missed value, so a short read loads little that it does not need.
    private int _readAhead;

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
        var repeats = _repeats;
        _repeats = false;
        if (_single is not null)
            return (_entry is null || repeats) && Find(_single);
        // A change may have moved a key between the present and the deleted ones.
        if (_changes != state.Changes)
            Seek(repeats ? Entry.Key : _entry?.Key.Next ?? range.First);
        else if (repeats)
            return true;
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

    /// <summary>Runs a step on the present key, see <see cref="KvState.TryRead"/>.</summary>
    /// <returns>False if the slice is over, and <see cref="MoveNext"/> will stop at the same key again.</returns>
    public bool TryRead<TArgument, TResult>(
        TArgument argument, Func<RangeCursor, TArgument, TResult> step, [MaybeNullWhen(false)] out TResult result)
    {
        if (state.TryRead((keys: this, argument, step), static at => at.step(at.keys, at.argument), out result))
            return true;
        _repeats = true;
        if (_single is null && state.Scratch!.Reader is { } reader && reader.HasMissed(Entry))
        {
            var next = state.Store.InKeyOrder(Entry.Key.Next).TakeWhile(entry => range.Reaches(entry.KeyBytes));
            reader.ReadAhead(next.Take(_readAhead));
            _readAhead = Math.Min((2 * _readAhead) + 1, ColdReads.MostAhead);
        }

        return false;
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
