namespace RaftKv.KeyValue;

/// <summary>Reads pages of ranges for a request, now and in the past. No page depends on the slices.</summary>
internal sealed class KvScanner(KvState state, KvRun run, KvSlices slices)
{
    private static readonly KvPage _empty = new([], null);

    /// <summary>The position of a range's revision, see <see cref="KvPast"/>.</summary>
    public long PositionOf(KvScan range) =>
        range.Revision == 0 ? slices.Position : state.History.FirstOf(range.Revision + 1);

    /// <summary>Reads a page of a range.</summary>
    /// <param name="range">The range.</param>
    /// <param name="mostItems">The most keys.</param>
    /// <param name="mostBytes">The most bytes of keys and values, unless the first key has more.</param>
    /// <param name="isReplicated">Whether the page decides the result of a write, on which all must agree.</param>
    public ValueTask<KvPage> ReadAsync(KvScan range, int mostItems, int mostBytes, bool isReplicated = false)
    {
        var isPresent = range.Revision == 0 || (range.Revision == slices.Revision && !run.Limits.HidesOwnWrites);
        if (!isPresent && !CheckRevision(range))
            return new(_empty);
        var position = isPresent ? slices.Position : PositionOf(range);
        if (range.CountOnly)
            return CountOnlyAsync(range, position);
        if (range.Single is { } key)
            return slices.ReadAsync((state.Past, key, position, withValue: !range.KeysOnly), ReadSingle);
        var page = new PageBuilder(range, mostItems, mostBytes);
        return isPresent ? ReadPresentAsync(range, position, page) : ReadPastAsync(range, position, page, isReplicated);
    }

    /// <summary>Counts the keys of a range, and leaves all of them for a later page.</summary>
    public async ValueTask<KvPage> ReadNothingAsync(KvScan range)
    {
        var count = CheckRevision(range) ? await CountAsync(range, PositionOf(range)) : 0;
        return new KvPage([], count > 0 && !range.CountOnly ? range.First : null) { Count = count };
    }

    /// <summary>Counts a range at a position. It visits its keys or the later changes, whichever are fewer.</summary>
    public async ValueTask<long> CountAsync(KvScan range, long position)
    {
        var history = state.History;
        var count = state.Store.CountIn(range);
        var first = history.Existing(position);
        var end = history.End;
        if (first == end)
            return count;
        if (count + state.Deleted.CountIn(range) < history.CountFrom(first))
            return await CountKeysAsync(new RangeCursor(state, range, position));
        for (var number = first; number < end; number = history.After(number))
        {
            await slices.PauseIfDue();
            // Most changes are updates, whose records can stay on the disk.
            var isDelete = history.IsDelete(number);
            if ((isDelete || history.IsCreation(number)) && await slices.ReadAsync((history, number, range), IsInRange))
                count += isDelete ? 1 : -1;
        }

        return count;
    }

    private static KvPage ReadSingle((KvPast Past, KvKey Key, long Position, bool WithValue) at) =>
        at.Past.Find(at.Key, at.Position) is { Exists: true } version
            ? new KvPage([version.Read(at.WithValue)], null) { Count = 1 }
            : _empty;

    private static bool IsInRange((KvHistory History, long Number, KvScan Range) at) =>
        at.Range.Contains(at.History.Read(at.Number).KeyBytes);

    private static bool TryAdd(RangeCursor keys, PageBuilder page) => page.TryAdd(keys.Version);

    /// <returns>Whether the request is still not refused.</returns>
    private bool CheckRevision(KvScan range)
    {
        if (range.Revision > slices.Revision)
            run.Refuse(KvReason.FutureRevision, range.Revision, slices.Revision);
        else if (range.Revision != 0 && range.Revision < slices.OldestRevision)
            run.Refuse(KvReason.Compacted, range.Revision, slices.OldestRevision);
        return !run.IsRefused;
    }

    private async ValueTask<KvPage> CountOnlyAsync(KvScan range, long position) =>
        _empty with { Count = await CountAsync(range, position) };

    private async ValueTask<long> CountKeysAsync(RangeCursor keys)
    {
        long count = 0;
        while (keys.MoveNext())
        {
            if (keys.Version.Exists)
                count++;
            await slices.PauseIfDue();
        }

        return count;
    }

    private async ValueTask<KvPage> ReadPresentAsync(KvScan range, long position, PageBuilder page)
    {
        var keys = new RangeCursor(state, range, position);
        while (keys.MoveNext())
        {
            if (keys.TryRead(page, TryAdd, out var fits) && !fits)
                return new KvPage(page.Items, keys.Entry.Key) { Count = await CountAsync(range, position) };
            await slices.PauseIfDue();
        }

        return new KvPage(page.Items, null) { Count = page.Items.Count };
    }

    private async ValueTask<KvPage> ReadPastAsync(KvScan range, long position, PageBuilder page, bool isReplicated)
    {
        var count = await CountAsync(range, position);
        var keys = new RangeCursor(state, range, position) { VisitsDeleted = true };
        var visited = 0;
        while (page.Items.Count < count)
        {
            await slices.PauseIfDue();
            if (!keys.MoveNext())
                break;
            // Each replica forgets compacted deletions at its own pace.
            if (isReplicated && keys.IsDeleted && keys.Entry.LastRecord < Math.Min(state.History.Start, position))
                continue;
            var fits = false;
            if (visited < state.Sizes.VisitedRecords && !keys.TryRead(page, TryAdd, out fits))
                continue;
            if (!fits)
                return new KvPage(page.Items, keys.Entry.Key) { Count = count };
            visited++;
        }

        return new KvPage(page.Items, null) { Count = count };
    }

    private sealed class PageBuilder(KvScan range, int mostItems, int mostBytes)
    {
        private readonly int _mostItems = range.Limit > 0 ? Math.Min(range.Limit, mostItems) : mostItems;
        private long _bytes;

        public List<KvItem> Items { get; } = [];

        /// <summary>Adds a key if it exists.</summary>
        /// <returns>False if it belongs to the next page.</returns>
        public bool TryAdd(in KvVersion version)
        {
            if (!version.Exists)
                return true;
            var bytes = _bytes + version.KeyLength + (range.KeysOnly ? 0 : version.ValueLength);
            if (Items.Count == _mostItems || (Items.Count > 0 && bytes > mostBytes))
                return false;
            Items.Add(version.Read(withValue: !range.KeysOnly));
            _bytes = bytes;
            return true;
        }
    }
}
