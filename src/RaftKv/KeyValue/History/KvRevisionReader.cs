using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>
/// A whole store as it was when this object was created, in the order of its revisions: first the keys as they were
/// before the history, then each change. It can be read in many turns of the loop, and more than once.
/// </summary>
/// <remarks>
/// The store orders its keys by name, so the reader needs an index by revision, which has no values. The history keeps
/// its records until the reader is disposed. Read only while no command is applied in part.
/// </remarks>
internal sealed class KvRevisionReader : IDisposable
{
    private const int IndexEntryBytes = 16;

    /// <summary>The work of finding the position of a key among the others.</summary>
    private const int SortWork = 2;

    private readonly KvState _state;
    private readonly long _first;
    private readonly long _records;
    private readonly HistoryPin _pin;

    // Each step sorts its own keys, so that none takes long.
    private readonly List<IndexEntry[]> _runs = [];

    /// <param name="state">The state. It must have history.</param>
    public KvRevisionReader(KvState state)
    {
        (_state, _first, _records) = (state, state.History.Existing(state.History.Start), state.History.Count);
        (Revision, OldestRevision) = (state.Revision, state.OldestRevision);
        Leases = state.Leases.InUnsignedOrder().Select(lease => (lease.Id, lease.TtlMs));
        MemoryBytes = IndexEntryBytes * ((long)state.Store.Count + state.Deleted.Count + state.Leases.Count);
        _pin = state.Pin(_first);
    }

    /// <summary>The revision of the store.</summary>
    public long Revision { get; }

    /// <summary>The oldest revision that can be read.</summary>
    public long OldestRevision { get; }

    /// <summary>The leases, in the order of their ids as unsigned numbers.</summary>
    public IEnumerable<(long Id, long TtlMs)> Leases { get; }

    /// <summary>The approximate memory of the reader with its complete index.</summary>
    public long MemoryBytes { get; }

    /// <summary>Counts the work on the store.</summary>
    public WorkMeter Work => _state.Work;

    /// <summary>Builds the index, a slice in each step.</summary>
    /// <returns>The number of keys in each step.</returns>
    public IEnumerable<int> Index()
    {
        var keys = new RangeCursor(_state, new KvScan(), _first);
        var run = new List<IndexEntry>();
        while (keys.MoveNext())
        {
            Work.Visit(SortWork);
            if (keys.TryRead(0, static (keys, _) => IndexEntry.Of(keys), out var entry) && entry is not null)
                run.Add(entry.Value);
            if (Work.IsSliceOver)
                yield return EndRun(run);
        }

        yield return EndRun(run);
    }

    /// <summary>Reads all versions of all keys. A deletion has version 0. The index must be complete.</summary>
    /// <param name="mostValueBytes">Longer values are left out. Their lengths alone cost much less.</param>
    /// <returns>The versions, and <see langword="null"/> where the slice ends because one is on the disk.</returns>
    public IEnumerable<Row?> Read(int mostValueBytes)
    {
        var next = new PriorityQueue<int, (long Revision, int Run)>(
            _runs.Select((run, number) => (0, (run[0].Revision, number))));
        Row? row;
        while (next.TryDequeue(out var position, out var lowest))
        {
            var run = _runs[lowest.Run];
            if (position + 1 < run.Length)
                next.Enqueue(position + 1, (run[position + 1].Revision, lowest.Run));
            Work.Visit(SortWork);
            do
                yield return row = TryRead(run[position].Entry, record: 0, mostValueBytes);
            while (row is null);
        }

        for (long read = 0, number = _first; read < _records; read++)
        {
            number = read == 0 ? number : _state.History.After(number);
            do
                yield return row = TryRead(entry: null, number, mostValueBytes);
            while (row is null);
        }
    }

    /// <summary>Reads a key whose value was left out, in the same step or in a later one.</summary>
    /// <returns><see langword="null"/> if the slice ends because it is on the disk.</returns>
    public KvItem? TryReadWithValue(in Row row) => TryRead(row.Entry, row.Record, int.MaxValue)?.Item;

    /// <summary>Lets the history forget the records.</summary>
    public void Dispose() => _state.Unpin(_pin);

    private Row? TryRead(KvEntry? entry, long record, int mostValueBytes) => _state.TryRead(
        (reader: this, entry, record, mostValueBytes),
        static at => at.reader.Read(at.entry, at.record, at.mostValueBytes),
        out var row) ? row : null;

    private Row Read(KvEntry? entry, long record, int mostValueBytes)
    {
        if (entry is null && _state.History.IsDelete(record))
            return new Row(_state.Past.EventOf(record, KvPrevious.None).Item, ValueLength: 0, Entry: null, record);
        var version = VersionOf(entry, record);
        var length = version.ValueLength;
        return new Row(version.Read(withValue: length <= mostValueBytes), length, entry, record);
    }

    private KvVersion VersionOf(KvEntry? entry, long record) =>
        entry is { } before ? BeforeHistory(before) : _state.Past.After(record);

    /// <summary>
    /// Returns a key as it was before the history. Only a key that has changed needs a search, because it may have
    /// another entry by now.
    /// </summary>
    private KvVersion BeforeHistory(KvEntry entry) =>
        entry.LastRecord < _first ? _state.Past.Present(entry) : _state.Past.Find(entry.Key, _first);

    private int EndRun(List<IndexEntry> run)
    {
        var count = run.Count;
        run.Sort();
        if (count > 0)
            _runs.Add([.. run]);
        run.Clear();
        return count;
    }

    /// <summary>A version of a key.</summary>
    /// <param name="Item">The key, perhaps without its value.</param>
    /// <param name="ValueLength">The length of the value.</param>
    /// <param name="Entry">The key's entry, if the version is older than the history.</param>
    /// <param name="Record">Otherwise the record that has made the version.</param>
    public readonly record struct Row(KvItem Item, int ValueLength, KvEntry? Entry, long Record);

    /// <summary>Shares the entry with the store. A key object would more than double the index.</summary>
    private readonly record struct IndexEntry(long Revision, KvEntry Entry) : IComparable<IndexEntry>
    {
        public static IndexEntry? Of(RangeCursor keys) =>
            keys.Version is { Exists: true } version ? new(version.Metadata.ModRevision, keys.Entry) : null;

        public int CompareTo(IndexEntry other) => Revision != other.Revision
            ? Revision.CompareTo(other.Revision)
            : Entry.KeyBytes.SequenceCompareTo(other.Entry.KeyBytes);
    }
}
