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

    private readonly KvState _state;
    private readonly long _first;
    private readonly long _records;

    // Each step sorts its own keys, so that none takes long.
    private readonly List<(long Revision, KvKey Key)[]> _runs = [];
    private KvKey? _unindexed = KvKey.Empty;

    /// <param name="state">The state. It must have history.</param>
    public KvRevisionReader(KvState state)
    {
        (_state, _first, _records) = (state, state.History.Existing(state.History.Start), state.History.Count);
        (Revision, OldestRevision) = (state.Revision, state.OldestRevision);
        Leases = [.. state.Leases.All.Select(lease => (lease.Id, lease.TtlMs))];
        MemoryBytes = IndexEntryBytes * ((long)state.Store.Count + state.Deleted.Count + Leases.Count);
        state.Pin(_first);
    }

    /// <summary>The revision of the store.</summary>
    public long Revision { get; }

    /// <summary>The oldest revision that can be read.</summary>
    public long OldestRevision { get; }

    /// <summary>The leases, in the order of their ids.</summary>
    public IReadOnlyList<(long Id, long TtlMs)> Leases { get; }

    /// <summary>The approximate memory of the reader with its complete index.</summary>
    public long MemoryBytes { get; }

    /// <summary>Whether a snapshot has replaced the state, so that nothing more can be read.</summary>
    public bool IsClosed => _state.IsClosed;

    /// <summary>Builds the index, a few keys in each step.</summary>
    /// <returns>For each step, its work in the unit of <see cref="WorkOf"/>.</returns>
    public IEnumerable<int> Index(int workPerStep)
    {
        while (_unindexed is not null)
            yield return IndexRun(workPerStep);
    }

    /// <summary>Reads all versions of all keys. A deletion has version 0. The index must be complete.</summary>
    public IEnumerable<KvItem> Read()
    {
        var next = new PriorityQueue<int, (long Revision, int Run)>(
            _runs.Select((run, number) => (0, (run[0].Revision, number))));
        while (next.TryDequeue(out var place, out var lowest))
        {
            var run = _runs[lowest.Run];
            if (place + 1 < run.Length)
                next.Enqueue(place + 1, (run[place + 1].Revision, lowest.Run));
            var present = _state.Store.Find(run[place].Key);
            var entry = present ?? _state.Deleted.Find(run[place].Key)!;
            yield return _state.Past.ItemBefore(entry, present is null, _first)!.Value;
        }

        for (long read = 0, number = _first; read < _records; read++)
        {
            number = read == 0 ? number : _state.History.After(number);
            yield return _state.Past.EventOf(number).Item;
        }
    }

    /// <summary>The work for one value, in keys: a KiB counts as one more key.</summary>
    public static int WorkOf(int bytes) => 1 + (bytes / 1024);

    /// <summary>Lets the history forget the records.</summary>
    public void Dispose() => _state.Unpin(_first);

    private int IndexRun(int mostWork)
    {
        var (run, work, from) = (new List<(long Revision, KvKey Key)>(), 0, _unindexed!);
        _unindexed = null;
        foreach (var (entry, isDeleted) in new KvScanner(_state).AllInKeyOrder(from))
        {
            if (work >= mostWork)
            {
                _unindexed = entry.Key;
                break;
            }

            // An unchanged key does not need its value, which may be on the disk.
            var item = !isDeleted && entry.LastRecord < _first
                ? _state.MetadataOf(entry)
                : _state.Past.ItemBefore(entry, isDeleted, _first);
            work += WorkOf(item?.Value.Length ?? 0);
            if (item is { ModRevision: var revision })
                run.Add((revision, entry.Key));
        }

        run.Sort();
        if (run.Count > 0)
            _runs.Add([.. run]);
        return work;
    }
}
