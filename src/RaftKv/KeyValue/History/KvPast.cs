namespace RaftKv.KeyValue;

/// <summary>Reads single keys as they were, from their present entries and the history.</summary>
internal readonly struct KvPast(KvState state)
{
    private KvHistory History => state.History;

    /// <summary>A key at an earlier revision; <see langword="null"/> if it was absent.</summary>
    /// <param name="entry">Its entry in <see cref="Store"/> or <see cref="Deleted"/>.</param>
    /// <param name="isDeleted">Whether the key is absent now.</param>
    /// <param name="revision">The revision.</param>
    public KvItem? ItemAt(KvEntry entry, bool isDeleted, long revision)
    {
        var change = History.FirstAfter(entry.LastRecord, revision);
        return change != 0 ? Before(change, entry.Key, isDeleted ? null : entry)
            : isDeleted ? null
            : state.ItemOf(entry);
    }

    /// <summary>Like <see cref="ItemAt"/>, for the time before a record. The history must keep that record.</summary>
    public KvItem? ItemBefore(KvEntry entry, bool isDeleted, long position)
    {
        long change = 0;
        for (var number = entry.LastRecord; number >= position; number = History.PreviousOfKey(number))
            change = number;
        return change != 0 ? Before(change, entry.Key, isDeleted ? null : entry)
            : isDeleted ? null
            : state.ItemOf(entry);
    }

    /// <summary>Describes a change in the history.</summary>
    public KvEvent EventOf(long number)
    {
        var record = History.Read(number);
        var key = new KvKey(record.KeyBytes);
        var entry = state.Store.Find(key);
        var before = Before(number, key, entry);
        if (record.IsDelete)
            return new KvEvent(new KvItem(key, default) { ModRevision = record.Revision }, before);
        var next = History.NextOfKey(number);
        return new KvEvent(next == 0 ? state.ItemOf(entry!) : Before(next, key, entry)!.Value, before);
    }

    private KvItem? Before(long number, KvKey key, KvEntry? entry) =>
        History.Before(number, key, entry) is { } item ? state.Complete(item) : null;
}
