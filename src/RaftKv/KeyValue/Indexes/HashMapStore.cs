using RaftKv.Consensus;
using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>
/// Entries in a hash map that grows by one bucket at a time (linear hashing, Litwin 1980), so no single Add is slow. It
/// also keeps the entries in key order, for scans and snapshots. Only new and deleted keys change that order.
/// </summary>
internal sealed class HashMapStore : IKvStore
{
    /// <summary>The memory of a new entry in the table, its hash, a bucket and a run that is half full.</summary>
    public const int SlotBytes = 28;

    private const int FewBuckets = 16;

    private readonly EntryTable _entries;
    private readonly WorkMeter _work;
    private readonly int _segmentBits;
    private readonly SortedEntries _sorted;

    // Buckets are chains of numbers through EntryTable.Next; 0: empty.
    private readonly List<int[]> _segments;
    private int _buckets;

    // The hashes of the keys, by number. In the entries, each would cost a search of its bucket a cache miss.
    private readonly List<uint[]> _hashes = [];

    // The largest power of two up to _buckets, minus one.
    private int _mask;

    public HashMapStore(Sizes sizes, WorkMeter work)
    {
        _work = work;
        (_entries, _segmentBits) = (new EntryTable(sizes.TablePageBits), sizes.TablePageBits);
        _sorted = new SortedEntries(_entries, sizes.SortedRunKeys, work);
        _buckets = Math.Min(FewBuckets, SegmentLength);
        (_segments, _mask) = ([new int[_buckets]], _buckets - 1);
    }

    /// <inheritdoc/>
    public int Count { get; private set; }

    /// <inheritdoc/>
    public long ResidentBytes => _entries.ResidentBytes + _sorted.ResidentBytes
        + ((long)(sizeof(int) + sizeof(uint)) * Math.Max(0, _buckets - FewBuckets));

    private int SegmentLength => 1 << _segmentBits;

    /// <inheritdoc/>
    public KvEntry? Find(KvKey key) => Find(key, key.SeededHash);

    /// <inheritdoc/>
    public void Add(KvEntry entry)
    {
        var key = entry.Key;
        var hash = key.SeededHash;
        // A snapshot's keys come in order, and the search of a bucket would cost each of them cache misses.
        if (_sorted.EndsBefore(key))
            _work.Visit();
        else if (Find(key, hash) is not null)
            throw new ArgumentException("The key is in the store already.", nameof(entry));
        var number = _entries.Add(entry);
        if (number >> _segmentBits == _hashes.Count)
            _hashes.Add(new uint[SegmentLength]);
        Hash(number) = hash;
        Link(number);
        _sorted.Add(key, number);
        if (++Count > _buckets)
            SplitBucket();
    }

    /// <inheritdoc/>
    public KvEntry? Remove(KvKey key)
    {
        // With the number, the other entries of the bucket need not be read. Each would be a cache miss.
        if (_sorted.Remove(key) is not (var number and not 0))
            return null;
        var entry = _entries[number];
        ref var link = ref Bucket(IndexOf(Hash(number)));
        while (link != number)
            link = ref _entries.Next(link);
        link = _entries.Next(number);
        _entries.Remove(number);
        Count--;
        return entry;
    }

    /// <inheritdoc/>
    public int CountBefore(KvKey key) => _sorted.CountBefore(key);

    /// <inheritdoc/>
    public IEnumerable<KvEntry> InKeyOrder(KvKey? from = null) => _sorted.From(from ?? KvKey.Empty);

    /// <inheritdoc/>
    public IEnumerable<KvEntry> Inspect() => _sorted.All;

    private KvEntry? Find(KvKey key, uint hash)
    {
        // The length of a bucket differs between processes, so it must not count.
        _work.Visit();
        for (var number = Bucket(IndexOf(hash)); number != 0; number = _entries.Next(number))
        {
            if (Hash(number) == hash && _entries[number].HasKey(key))
                return _entries[number];
        }

        return null;
    }

    private int IndexOf(uint hash)
    {
        var index = (int)(hash & (uint)((2 * _mask) + 1));
        return index < _buckets ? index : index & _mask;
    }

    private ref int Bucket(int index) => ref _segments[index >> _segmentBits][index & (SegmentLength - 1)];

    private ref uint Hash(int number) => ref _hashes[number >> _segmentBits][number & (SegmentLength - 1)];

    private void Link(int number)
    {
        ref var bucket = ref Bucket(IndexOf(Hash(number)));
        _entries.Next(number) = bucket;
        bucket = number;
    }

    /// <summary>Adds a bucket and moves its entries there from the bucket that had them so far.</summary>
    private void SplitBucket()
    {
        var last = _segments[^1];
        if (_buckets == SegmentLength * _segments.Count)
            _segments.Add(new int[SegmentLength]);
        else if (_buckets == last.Length)
        {
            Array.Resize(ref last, 2 * last.Length);
            _segments[^1] = last;
        }

        ref var old = ref Bucket(_buckets & _mask);
        var number = old;
        old = 0;
        if (++_buckets > 2 * _mask + 1)
            _mask = (2 * _mask) + 1;
        while (number != 0)
        {
            var next = _entries.Next(number);
            Link(number);
            number = next;
        }
    }
}
