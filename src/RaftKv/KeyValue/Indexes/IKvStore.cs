namespace RaftKv.KeyValue;

/// <summary>
/// Stores entries by key, in key order. Not thread-safe. Every call takes at most some microseconds, whatever the
/// number of entries, because it blocks the node's loop.
/// </summary>
/// <remarks>
/// <see cref="HashMapStore"/> is the default, and <see cref="SkipListStore"/> the alternative.
/// <see cref="SortedStore"/> holds the deleted keys that the history still needs.
/// </remarks>
internal interface IKvStore
{
    /// <summary>The number of entries.</summary>
    int Count { get; }

    /// <summary>The memory of the index beyond that of an empty one, without its entries.</summary>
    long ResidentBytes { get; }

    /// <summary>Finds the entry of a key; <see langword="null"/> if there is none.</summary>
    KvEntry? Find(KvKey key);

    /// <summary>Adds an entry. Its key must be absent.</summary>
    /// <exception cref="ArgumentException">The key already exists.</exception>
    void Add(KvEntry entry);

    /// <summary>Removes a key's entry.</summary>
    /// <returns>The entry; <see langword="null"/> if there was none.</returns>
    KvEntry? Remove(KvKey key);

    /// <summary>The number of entries with a smaller key.</summary>
    int CountBefore(KvKey key);

    /// <summary>
    /// The entries from a key on, in key order. Entries may be added and removed during the enumeration. These may
    /// be returned or not; all others are returned.
    /// </summary>
    IEnumerable<KvEntry> InKeyOrder(KvKey? from = null);

    /// <summary>All entries in key order, without changing the cost of later calls. Change nothing meanwhile.</summary>
    IEnumerable<KvEntry> Inspect() => InKeyOrder();
}
