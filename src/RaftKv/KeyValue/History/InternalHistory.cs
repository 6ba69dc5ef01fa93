namespace RaftKv.KeyValue;

/// <summary>
/// Keeps the old values of the cluster's own keys out of the history. All users are one value, so each change of one
/// user would leave a copy of them all. The change keeps its record, with an empty value.
/// </summary>
internal static class InternalHistory
{
    /// <summary>Whether a request is such a change. Nothing could take it back, so no quota applies to it.</summary>
    public static bool AppliesTo(KvRequest request, KvState state) =>
        request.Operation == KvOperation.CompareAndSwap && request.Key.IsInternal && state.Format.IsRecorded;

    /// <summary>Whether a request drops the value that it replaces.</summary>
    public static bool IsDroppedBy(KvRequest request, KvState state)
    {
        if (!AppliesTo(request, state))
            return false;
        // In an old log, clients may append to these keys. Such a record needs the value after it.
        var last = state.Store.Find(request.Key)?.LastRecord ?? 0;
        return last < state.History.Start || state.History.FormOf(last) <= HistoryRecord.Full;
    }

    /// <summary>The part of an entry that the history keeps.</summary>
    public static KvEntry WithoutValue(KvEntry entry)
    {
        var empty = new KvEntry(entry.Key);
        empty.SetMetadata(entry.Metadata);
        return empty;
    }
}
