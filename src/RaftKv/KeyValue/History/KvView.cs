namespace RaftKv.KeyValue;

/// <summary>
/// A range as it was at one place of the history, to be read in several turns of the loop. That place may lie within a
/// transaction. The view keeps the later records in memory, so a compaction cannot break the read.
/// </summary>
internal sealed class KvView : IDisposable
{
    private readonly KvState _state;
    private readonly long _position;
    private RangeCursor? _keys;

    /// <param name="state">The state. It must have history.</param>
    /// <param name="range">The range. Its revision and its limit have no effect.</param>
    /// <param name="position">The place of the history, see <see cref="KvPast"/>.</param>
    public KvView(KvState state, KvScan range, long position)
    {
        _state = state;
        _position = position;
        _keys = new RangeCursor(state, range, position);
        state.Pin(position);
    }

    /// <summary>Reads the next keys, as far as the slice goes. There may be none yet.</summary>
    /// <returns><see langword="null"/> if a snapshot has replaced the state, or the view has ended.</returns>
    public List<KvItem>? Read(int mostItems, bool withValues = true)
    {
        if (_keys is null || _state.IsClosed)
            return null;
        var items = new List<KvItem>();
        while (_keys.MoveNext())
        {
            if (_keys.Version is { Exists: true } version)
                items.Add(version.Read(withValues));
            if (items.Count == mostItems || _state.Work.IsSliceOver)
                return items;
        }

        Dispose();
        return items;
    }

    /// <summary>Lets the history forget the records.</summary>
    public void Dispose()
    {
        if (_keys is not null)
            _state.Unpin(_position);
        _keys = null;
    }
}
