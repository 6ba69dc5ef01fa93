namespace RaftKv.KeyValue;

/// <summary>
/// A range as it was at one position of the history, to be read in several turns of the loop. That position may lie
/// within a transaction. The view keeps the later records in memory, so a compaction cannot break the read.
/// </summary>
internal sealed class KvView : IDisposable
{
    private readonly HistoryPin _pin;
    private readonly CancellationTokenRegistration _onStateEnd;

    // Both are null after the end, because a slow client may keep the view for long.
    private KvState? _state;
    private RangeCursor? _keys;

    /// <param name="state">The state. It must have history.</param>
    /// <param name="range">The range. Its revision and its limit have no effect.</param>
    /// <param name="position">The position in the history, see <see cref="KvPast"/>.</param>
    /// <param name="stateEnds">See <see cref="StateEnds"/>.</param>
    public KvView(KvState state, KvScan range, long position, CancellationToken stateEnds = default)
    {
        _state = state;
        _keys = new RangeCursor(state, range, position);
        _pin = state.Pin(position);
        StateEnds = stateEnds;
        _onStateEnd = stateEnds.Register(Dispose);
    }

    /// <summary>Cancelled when the view's state gives way to a snapshot, which ends the view.</summary>
    public CancellationToken StateEnds { get; }

    /// <summary>Reads the next keys, as far as the slice goes. There may be none yet.</summary>
    /// <returns><see langword="null"/> if a snapshot has replaced the state, or the view has ended.</returns>
    public List<KvItem>? Read(int mostItems, bool withValues = true)
    {
        if (_keys is null || _state is not { IsClosed: false })
            return null;
        var items = new List<KvItem>();
        while (_keys.MoveNext())
        {
            if (_keys.TryRead(withValues, ReadItem, out var item) && item is not null)
                items.Add(item.Value);
            if (items.Count == mostItems || _state.Work.IsSliceOver)
                return items;
        }

        Dispose();
        return items;
    }

    /// <summary>Lets the history forget the records.</summary>
    public void Dispose()
    {
        _onStateEnd.Unregister();
        _state?.Unpin(_pin);
        _state = null;
        _keys = null;
    }

    private static KvItem? ReadItem(RangeCursor keys, bool withValue) =>
        keys.Version is { Exists: true } version ? version.Read(withValue) : null;
}
