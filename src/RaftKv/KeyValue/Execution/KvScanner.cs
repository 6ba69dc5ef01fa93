namespace RaftKv.KeyValue;

/// <summary>Reads ranges of a state, now and in the past.</summary>
/// <param name="state">The state.</param>
/// <param name="isReplicated">Whether the end of a page decides the result of a write, on which all must agree.</param>
internal readonly struct KvScanner(KvState state, bool isReplicated = false)
{
    /// <summary>The number of keys in a range now.</summary>
    public long Count(KvScan range)
    {
        if (range.Single is { } key)
            return state.Store.Find(key) is null ? 0 : 1;
        var end = range.End is { } bound ? state.Store.CountBefore(bound) : state.Store.Count;
        var within = Math.Max(0, end - (range.First.Length == 0 ? 0 : state.Store.CountBefore(range.First)));
        return range.HidesInternalKeys ? within - CountHidden(range) : within;
    }

    /// <summary>Reads a page of a range.</summary>
    public KvPage Read(KvScan range, int mostItems, int mostBytes, ref KvRefusal? refusal)
    {
        var most = range.Limit > 0 ? Math.Min(range.Limit, mostItems) : mostItems;
        if (range.Revision == 0 || range.Revision == state.Revision)
            return ReadNow(range, most, mostBytes);
        refusal ??= RefusalOf(range);
        return refusal is null ? ReadPast(range, most, mostBytes) : new KvPage([], null);
    }

    /// <summary>Counts the keys of a range, and leaves all of them for a later page.</summary>
    public KvPage ReadNothing(KvScan range, ref KvRefusal? refusal)
    {
        if (range.Revision != 0)
            refusal ??= RefusalOf(range);
        var count = refusal is not null ? 0 : range.Revision == 0 ? Count(range) : CountPast(range);
        return new KvPage([], count > 0 && !range.CountOnly ? range.First : null) { Count = count };
    }

    /// <summary>Reads the changes in a range from a revision on.</summary>
    /// <param name="range">The range.</param>
    /// <param name="revision">The first revision.</param>
    /// <param name="mostBytes">After so many bytes, the read ends before the next revision.</param>
    /// <param name="mostOfRevision">The most memory for the changes of one revision.</param>
    /// <param name="seen">
    /// The number of records of the first revision to leave out. With it, the read may end within a large revision (see
    /// <see cref="KvEvents.Seen"/>).
    /// </param>
    /// <returns>
    /// The changes. There may be none yet, although there are some later. <see langword="null"/> if a revision needs
    /// too much memory, and the read must not end within it.
    /// </returns>
    public KvEvents? ReadEvents(KvScan range, long revision, long mostBytes, long mostOfRevision, long? seen)
    {
        var events = new List<KvEvent>();
        var (bytes, visited, last) = (0L, 0, revision - 1);
        var ofLast = 0;
        var memoryOfLast = 0L;
        for (var number = Skip(state.History.FirstOf(revision), seen ?? 0); number < state.History.End;
            number = state.History.After(number))
        {
            var record = state.History.Read(number);
            var isNext = record.Revision > last;
            if (isNext && (bytes > mostBytes || visited > state.Sizes.VisitedRecords || (seen > 0 && visited > 0)))
                return new KvEvents(events, last);
            ofLast = isNext ? 0 : ofLast + 1;
            memoryOfLast = isNext ? 0 : memoryOfLast;
            if (seen is { } before && (ofLast == state.Sizes.DeletedPerTurn || memoryOfLast > mostOfRevision))
                return new KvEvents(events, last - 1) { Seen = before + ofLast };
            if (memoryOfLast > mostOfRevision)
                return null;
            (last, visited) = (record.Revision, visited + 1);
            if (!range.Contains(record.KeyBytes))
                continue;
            var change = state.Past.EventOf(number);
            // A transaction can change a key twice. etcd's previous value is the one from before the transaction.
            for (var earlier = number; seen is not null && change.Previous?.ModRevision == last;)
            {
                earlier = state.History.PreviousOfKey(earlier);
                change = change with { Previous = state.Past.EventOf(earlier).Previous };
            }

            events.Add(change);
            var content = change.Key.Length + change.Item.Value.Length + (change.Previous?.Value.Length ?? 0);
            bytes += content;
            memoryOfLast += KvEvent.ObjectsBytes + content;
        }

        return new KvEvents(events, Math.Max(last, state.Revision));
    }

    private int CountHidden(KvScan range)
    {
        var bounds = range with { HidesInternalKeys = false };
        return state.Store.InKeyOrder(new KvKey(KvKey.InternalPrefix)).TakeWhile(entry => entry.Key.IsInternal)
            .Count(entry => bounds.Contains(entry.Key.Span));
    }

    /// <summary>The record so many places after another. It takes one step for each block of the history.</summary>
    private long Skip(long number, long records)
    {
        for (long step; records > 0; records -= step)
        {
            step = Math.Min(records, state.History.LeftInBlock(number));
            number = state.History.Existing(number + step);
        }

        return number;
    }

    private KvRefusal? RefusalOf(KvScan range) => range.Revision > state.Revision
        ? new KvRefusal(KvReason.FutureRevision, (ulong)range.Revision, (ulong)state.Revision)
        : range.Revision < state.OldestRevision
        ? new KvRefusal(KvReason.Compacted, (ulong)range.Revision, (ulong)state.OldestRevision)
        : null;

    private KvPage ReadNow(KvScan range, int most, int mostBytes)
    {
        if (range.CountOnly)
            return new KvPage([], null) { Count = Count(range) };
        if (range.Single is { } key)
            return state.Store.Find(key) is { } single
                ? new KvPage([state.ItemOf(single)], null) { Count = 1 }
                : new KvPage([], null);
        var items = new List<KvItem>();
        long bytes = 0;
        foreach (var entry in state.Store.InKeyOrder(range.First))
        {
            if (!range.Reaches(entry.Key))
                break;
            if (range.Hides(entry.Key))
                continue;
            bytes += entry.Key.Length + entry.Length;
            if (items.Count == most || (items.Count > 0 && bytes > mostBytes))
                return new KvPage(items, entry.Key) { Count = Count(range) };
            items.Add(state.ItemOf(entry));
        }

        return new KvPage(items, null) { Count = items.Count };
    }

    private KvPage ReadPast(KvScan range, int most, int mostBytes)
    {
        var count = CountPast(range);
        var items = new List<KvItem>();
        var (bytes, visited) = (0L, 0);
        foreach (var (entry, isDeleted) in AllInKeyOrder(range.First))
        {
            if (items.Count == count || range.CountOnly || !range.Reaches(entry.Key))
                break;
            // Each replica forgets compacted deletions at its own pace.
            if (isReplicated && isDeleted && entry.LastRecord < state.History.Start)
                continue;
            if (visited++ == state.Sizes.VisitedRecords)
                return new KvPage(items, entry.Key) { Count = count };
            if (range.Hides(entry.Key) || state.Past.ItemAt(entry, isDeleted, range.Revision) is not { } item)
                continue;
            bytes += item.Key.Length + item.Value.Length;
            if (items.Count == most || (items.Count > 0 && bytes > mostBytes))
                return new KvPage(items, entry.Key) { Count = count };
            items.Add(item);
        }

        return new KvPage(items, null) { Count = count };
    }

    /// <summary>The number of keys in a range at an earlier revision: the present one without later changes.</summary>
    private long CountPast(KvScan range)
    {
        var count = Count(range);
        for (var number = state.History.FirstOf(range.Revision + 1); number < state.History.End;
            number = state.History.After(number))
        {
            // Most changes are updates, whose records can stay on the disk.
            var isDelete = state.History.IsDelete(number);
            if ((isDelete || state.History.IsCreation(number)) && range.Contains(state.History.Read(number).KeyBytes))
                count += isDelete ? 1 : -1;
        }

        return count;
    }

    /// <summary>The present keys and those that the history knows, in order.</summary>
    public IEnumerable<(KvEntry Entry, bool IsDeleted)> AllInKeyOrder(KvKey first)
    {
        using var present = state.Store.InKeyOrder(first).GetEnumerator();
        using var deleted = state.Deleted.InKeyOrder(first).GetEnumerator();
        var (hasPresent, hasDeleted) = (present.MoveNext(), deleted.MoveNext());
        while (hasPresent || hasDeleted)
        {
            if (hasPresent && (!hasDeleted || present.Current.Key < deleted.Current.Key))
            {
                yield return (present.Current, false);
                hasPresent = present.MoveNext();
            }
            else
            {
                yield return (deleted.Current, true);
                hasDeleted = deleted.MoveNext();
            }
        }
    }
}
