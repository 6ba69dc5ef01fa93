namespace RaftKv.KeyValue;

/// <summary>
/// A consistent view of the keys that a part of the history has changed, each with its last state in that part. Later
/// changes do no harm, because the history has the state before them.
/// </summary>
/// <param name="state">The state. It must keep these records.</param>
/// <param name="first">The first record.</param>
/// <param name="end">The first record after the part.</param>
internal sealed class ChangedEntries(KvState state, long first, long end) : IEntriesCut
{
    private readonly Dictionary<KvKey, KvItem> _kept = [];
    private long _next = state.History.Existing(first);

    // Stands on the record _next.
    private readonly RecordWalk _records = state.History.Cut(state.History.Existing(first));

    /// <summary>The first record.</summary>
    public long First => first;

    /// <inheritdoc/>
    public KvItem Current { get; private set; }

    /// <summary>Keeps an entry that is about to change, if the history will lack its value.</summary>
    public void BeforeWrite(KvKey key, KvEntry? entry, KvChange change)
    {
        if (change == KvChange.Overwrite && entry?.LastRecord < end)
            _kept[key] = entry.Metadata with { Value = entry.Value };
    }

    /// <inheritdoc/>
    public CutStep MoveNext()
    {
        if (_next >= end)
            return CutStep.End;
        if (!state.TryRead(this, static entries => entries.ReadNext(), out var step))
            return CutStep.Nothing;
        _next = state.History.After(_next);
        _records.Advance();
        return step;
    }

    private CutStep ReadNext()
    {
        var bytes = _records.Read()!.Value.Bytes.Span;
        var later = state.History.NextOfKey(_next);
        if (later != 0 && later < end)
            return CutStep.Nothing;
        var reader = new SpanReader(bytes, "history");
        var record = HistoryRecord.Read(ref reader);
        var key = new KvKey(bytes[record.Key]);
        var entry = state.Store.Find(key);
        var item = later != 0 ? state.History.Before(later, key, entry) : record.IsDelete ? null : entry!.LiveItem;
        if (_kept.TryGetValue(key, out var kept))
            item = kept;
        Current = item ?? new KvItem(key, default);
        return item is null ? CutStep.Absent : CutStep.Entry;
    }
}
