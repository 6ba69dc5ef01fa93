namespace RaftKv.KeyValue;

/// <summary>
/// A range as it was at one place of the history, to be read in several turns of the loop. That place may lie within a
/// transaction. The view keeps the later records in memory, so a compaction cannot break the read.
/// </summary>
internal sealed class KvView : IDisposable
{
    private readonly KvState _state;
    private readonly long _position;
    private KvScan? _unread;

    /// <param name="state">The state. It must have history.</param>
    /// <param name="range">The range, at its revision or as it is now. Its limit has no effect.</param>
    public KvView(KvState state, KvScan range)
    {
        _position = range.Revision == 0 ? state.History.End : state.History.FirstOf(range.Revision + 1);
        (_state, _unread) = (state, range);
        state.Pin(_position);
    }

    /// <summary>Reads the next page, which may be empty. Its count is the number of keys that were looked at.</summary>
    /// <returns><see langword="null"/> if a snapshot has replaced the state, or the view has ended.</returns>
    public KvPage? Read(int mostItems, int mostBytes)
    {
        if (_unread is not { } range || _state.IsClosed)
            return null;
        var items = new List<KvItem>();
        var (bytes, visited) = (0L, 0);
        foreach (var (entry, isDeleted) in new KvScanner(_state).AllInKeyOrder(range.First))
        {
            if (!range.Reaches(entry.Key))
                break;
            if (items.Count == mostItems || bytes >= mostBytes || visited == _state.Sizes.VisitedRecords)
            {
                _unread = range with { From = entry.Key };
                return new KvPage(items, entry.Key) { Count = visited };
            }

            visited++;
            if (range.Hides(entry.Key) || _state.Past.ItemBefore(entry, isDeleted, _position) is not { } item)
                continue;
            bytes += item.Key.Length + item.Value.Length;
            items.Add(item);
        }

        Dispose();
        return new KvPage(items, null) { Count = visited };
    }

    /// <summary>Lets the history forget the records.</summary>
    public void Dispose()
    {
        if (_unread is not null)
            _state.Unpin(_position);
        _unread = null;
    }
}
