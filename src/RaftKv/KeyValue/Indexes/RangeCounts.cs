namespace RaftKv.KeyValue;

/// <summary>Counts the keys of ranges without visiting them.</summary>
internal static class RangeCounts
{
    private static readonly KvKey _firstInternal = new(KvKey.InternalPrefix);

    /// <summary>The number of entries in a range.</summary>
    public static long CountIn(this IKvStore store, KvScan range)
    {
        if (range.Single is { } key)
            return store.Find(key) is null ? 0 : 1;
        var first = range.First.Length == 0 ? 0 : store.CountBefore(range.First);
        var end = range.End is { } bound ? store.CountBefore(bound) : store.Count;
        var within = Math.Max(0, end - first);
        if (!range.HidesInternalKeys)
            return within;
        var firstHidden = Math.Max(first, store.CountBefore(_firstInternal));
        var endOfHidden = Math.Min(end, store.CountBefore(KvKey.AfterInternal));
        return within - Math.Max(0, endOfHidden - firstHidden);
    }
}
