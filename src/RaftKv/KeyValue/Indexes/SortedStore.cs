using RaftKv.Consensus;
using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>
/// Entries in key order only. Keys that arrive in order cost much less than in a <see cref="HashMapStore"/>, where each
/// goes to another address in memory. Finding a key costs more.
/// </summary>
internal sealed class SortedStore : IKvStore
{
    private readonly EntryTable _entries;
    private readonly SortedEntries _sorted;

    public SortedStore(Sizes sizes, WorkMeter work)
    {
        _entries = new EntryTable(sizes.TablePageBits);
        _sorted = new SortedEntries(_entries, sizes.SortedRunKeys, work);
    }

    /// <inheritdoc/>
    public int Count { get; private set; }

    /// <inheritdoc/>
    public long ResidentBytes => _entries.ResidentBytes + _sorted.ResidentBytes;

    /// <summary>The length of all keys.</summary>
    public long KeyBytes { get; private set; }

    /// <inheritdoc/>
    public KvEntry? Find(KvKey key) => _sorted.Find(key) is var number and not 0 ? _entries[number] : null;

    /// <inheritdoc/>
    public void Add(KvEntry entry)
    {
        var key = entry.Key;
        if (_sorted.Find(key) != 0)
            throw new ArgumentException("The key is in the store already.", nameof(entry));
        _sorted.Add(key, _entries.Add(entry));
        Count++;
        KeyBytes += key.Length;
    }

    /// <inheritdoc/>
    public KvEntry? Remove(KvKey key)
    {
        if (_sorted.Remove(key) is not (var number and not 0))
            return null;
        var entry = _entries[number];
        _entries.Remove(number);
        Count--;
        KeyBytes -= key.Length;
        return entry;
    }

    /// <inheritdoc/>
    public int CountBefore(KvKey key) => _sorted.CountBefore(key);

    /// <inheritdoc/>
    public IEnumerable<KvEntry> InKeyOrder(KvKey? from = null) => _sorted.From(from ?? KvKey.Empty);

    /// <inheritdoc/>
    public IEnumerable<KvEntry> Inspect() => _sorted.All;
}
