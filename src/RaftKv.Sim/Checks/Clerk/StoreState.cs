using System.Collections.Immutable;
using Google.Protobuf;
using RaftKv.KeyValue;
using RaftKv.Sim.Oracle;
using Pair = RaftKv.Etcd.Protocol.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>
/// A state of the model as a Clerk sees it: the keys of the model of etcd, with leases that end in the time of the log.
/// It is immutable. It uses the store's types as plain data, and none of their rules.
/// </summary>
internal sealed record StoreState
{
    // A store can take writes before it keeps history, and is then one revision behind etcd. So the model always is.
    private const int Shift = 1;

    private static readonly ByteString _open = ByteString.CopyFrom(0);

    public static StoreState Empty { get; } = new();

    /// <summary>The last revision, without the staged writes.</summary>
    public long Revision => Keys.Revision - Shift;

    /// <summary>The revision at which history began; 0: not yet.</summary>
    public long BeganAt { get; private init; }

    /// <summary>The oldest revision that can be read.</summary>
    public long Oldest { get; init; }

    /// <summary>The time of the log.</summary>
    public long NowMs { get; init; }

    public ImmutableSortedDictionary<long, (long TtlMs, long DueMs)> Leases { get; init; } =
        ImmutableSortedDictionary<long, (long, long)>.Empty;

    /// <summary>The memory that the keys and leases count against a quota.</summary>
    public long Bytes => (200L * Leases.Count) + Pairs(new KvScan(), 0).Sum(pair =>
        (BeganAt > 0 ? 200L : 160) + pair.Key.Length + pair.Value.Length + (pair.Lease == 0 ? 0 : 64));

    /// <summary>The number of keys, with those of the cluster itself.</summary>
    public int KeyCount => Keys.Count(_open, _open);

    private KeySpace Keys { get; init; } = KeySpace.Empty;

    private ImmutableHashSet<KvKey> EverWritten { get; init; } = [];

    public static int Compare(KvKey left, KvKey right) => left.Span.SequenceCompareTo(right.Span);

    public static bool IsIn(KvScan range, ReadOnlySpan<byte> key) =>
        key.StartsWith(range.Prefix.Span) && key.SequenceCompareTo(range.From.Span) >= 0
        && (range.To is null || key.SequenceCompareTo(range.To.Span) < 0);

    public KvItem? Find(KvKey key) => Keys.Get(Wrap(key)) is { } pair ? ItemOf(pair) : null;

    /// <summary>The keys of a range in order. Revision 0 is the present, with the staged writes.</summary>
    public IEnumerable<KvItem> In(KvScan range, long revision = 0) => Shown(range, revision).Select(ItemOf);

    public int Count(KvScan range, long revision = 0) => Shown(range, revision).Count();

    /// <summary>Counts the keys of a range, with those that are deleted.</summary>
    public int CountEverWritten(KvScan range) => EverWritten.Count(key => IsIn(range, key.Span));

    public KvKey[] KeysOf(long lease) =>
        [.. Pairs(new KvScan(), 0).Where(pair => pair.Lease == lease).Select(pair => new KvKey(pair.Key.Span))];

    /// <summary>The keys and leases as the model of etcd has them.</summary>
    public KeySpace ForEtcd() => Leases.Keys.Aggregate(Keys, (keys, lease) => keys.Grant(lease, ttl: 1));

    /// <summary>The changes of the last revision. A key that it wrote twice has two.</summary>
    public IEnumerable<KvEvent> LastChanges()
    {
        var written = new Dictionary<ByteString, KvItem?>();
        foreach (var change in Keys.EventsAt(Keys.Revision))
        {
            if (!written.TryGetValue(change.Kv.Key, out var before))
                before = change.PrevKv is null ? null : ItemOf(change.PrevKv);
            var after = ItemOf(change.Kv);
            written[change.Kv.Key] = after.Version == 0 ? null : after;
            yield return new KvEvent(after, before);
        }
    }

    /// <summary>Stages a put.</summary>
    public StoreState Put(KvKey key, ReadOnlySpan<byte> value, long lease) => this with
    {
        Keys = Keys.Put(Wrap(key), ByteString.CopyFrom(value), lease),
        EverWritten = EverWritten.Add(key),
    };

    /// <summary>Stages a deletion.</summary>
    public StoreState Delete(KvKey key) => this with { Keys = Keys.Delete(Wrap(key), ByteString.Empty) };

    /// <summary>Ends a lease, and stages the deletion of its keys.</summary>
    public StoreState EndLease(long id) =>
        KeysOf(id).Aggregate(this with { Leases = Leases.Remove(id) }, (state, key) => state.Delete(key));

    /// <summary>Makes one revision of the staged writes, or none if there are none.</summary>
    public StoreState Commit() => this with { Keys = Keys.Commit() };

    /// <summary>Begins the history. The keys from before count as created now.</summary>
    public StoreState BeginHistory()
    {
        if (BeganAt > 0)
            return this;
        var (keys, revision) = (KeySpace.Empty, Math.Max(1, Revision));
        while (keys.Revision < revision)
            keys = Touch(keys).Commit();
        keys = Pairs(new KvScan(), 0).Aggregate(Touch(keys), (all, pair) => all.Put(pair.Key, pair.Value));
        return this with { Keys = keys.Commit(), BeganAt = revision, Oldest = revision };

        static KeySpace Touch(KeySpace keys) => keys.Put(_open, _open).Delete(_open, ByteString.Empty);
    }

    /// <summary>Whether the first leader after a restore or a recovery has yet to move the revision.</summary>
    public bool AwaitsClock { get; init; }

    /// <summary>Moves the revision ahead and compacts the history, as a restore or a recovery does.</summary>
    public StoreState Bump(long by)
    {
        var state = BeginHistory();
        return state with { Keys = state.Keys.Bump(by), Oldest = state.Revision + by };
    }

    private static ByteString Wrap(KvKey key) => UnsafeByteOperations.UnsafeWrap(key.Bytes);

    private IEnumerable<Pair> Shown(KvScan range, long revision) =>
        Pairs(range, revision).Where(pair => !RequestRules.Hides(range, pair.Key.Span));

    private IEnumerable<Pair> Pairs(KvScan range, long revision) => Keys
        .Range(
            Wrap(Compare(range.From, range.Prefix) > 0 ? range.From : range.Prefix), _open,
            revision == 0 ? 0 : revision + Shift)
        .TakeWhile(pair => IsIn(range, pair.Key.Span));

    private KvItem ItemOf(Pair pair) => BeganAt == 0
        ? new(new KvKey(pair.Key.Span), pair.Value.Memory)
        : new(new KvKey(pair.Key.Span), pair.Value.Memory)
        {
            CreateRevision = Math.Max(0, pair.CreateRevision - Shift),
            ModRevision = pair.ModRevision - Shift,
            Version = pair.Version,
            Lease = pair.Lease,
        };
}
