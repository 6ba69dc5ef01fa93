using System.Collections.Immutable;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using Pair = RaftKv.Etcd.Protocol.KeyValue;
using Pairs = System.Collections.Immutable.ImmutableSortedSet<RaftKv.Etcd.Protocol.KeyValue>;

namespace RaftKv.Sim.Oracle;

/// <summary>
/// The keys, their history and the leases of the model. It is immutable and checks no request: <see cref="KeyCalls"/>
/// does. Its messages are shared between states and responses, so nobody may change them.
/// </summary>
internal sealed record KeySpace
{
    public static readonly Comparer<ByteString> ByteOrder =
        Comparer<ByteString>.Create((left, right) => left.Span.SequenceCompareTo(right.Span));

    public static readonly KeySpace Empty = new();

    private KeySpace()
    {
        Present = Pairs.Empty.WithComparer(
            Comparer<Pair>.Create((left, right) => left.Key.Span.SequenceCompareTo(right.Key.Span)));
        History = [new Version(Present, [])];
    }

    /// <summary>The oldest revision that the model knows. Only <see cref="Bump"/> moves it.</summary>
    public long FirstRevision { get; private init; } = 1;

    /// <summary>The last revision that is committed. An empty store has revision 1.</summary>
    public long Revision => FirstRevision + History.Count - 1;

    /// <summary>The revision in a response's header: it counts the staged writes, too.</summary>
    public long StagedRevision => Staged.IsEmpty ? Revision : Revision + 1;

    /// <summary>The oldest revision that can be read, or -1 before the first compaction.</summary>
    public long Compacted { get; private init; } = -1;

    /// <summary>The granted time to live of each lease, in seconds.</summary>
    public ImmutableSortedDictionary<long, long> Leases { get; init; } =
        ImmutableSortedDictionary<long, long>.Empty;

    private Pairs Present { get; init; }

    private ImmutableList<Event> Staged { get; init; } = [];

    /// <summary>All revisions from the first on. Compaction removes none, so the last state has all events.</summary>
    private ImmutableList<Version> History { get; init; }

    private UInt128 WritesPrint { get; init; }

    /// <summary>The XOR of the leases' fingerprints, so that the order of grants does not matter.</summary>
    private UInt128 LeasesPrint { get; init; }

    /// <summary>Whether a range has no end. etcd writes that as one zero byte.</summary>
    public static bool IsOpen(ByteString end) => end.Span is [0];

    /// <summary>Whether a key is in a range. An empty end means the first key alone.</summary>
    public static bool Covers(ByteString first, ByteString end, ByteString key) => end.IsEmpty ? key == first
        : ByteOrder.Compare(first, key) <= 0 && (IsOpen(end) || ByteOrder.Compare(key, end) < 0);

    public Pair? Get(ByteString key, long revision = 0) =>
        At(revision).TryGetValue(new Pair { Key = key }, out var found) ? found : null;

    /// <summary>The keys of a range in order. Revision 0 is the present, with the staged writes.</summary>
    public IEnumerable<Pair> Range(ByteString key, ByteString end, long revision = 0)
    {
        var pairs = At(revision);
        var (first, count) = Find(pairs, key, end);
        return Enumerable.Range(first, count).Select(index => pairs[index]);
    }

    public int Count(ByteString key, ByteString end, long revision = 0) => Find(At(revision), key, end).Count;

    public IEnumerable<ByteString> KeysOf(long lease) =>
        Leases.ContainsKey(lease) ? Present.Where(pair => pair.Lease == lease).Select(pair => pair.Key) : [];

    /// <summary>The events of a revision. The previous value is the one that the revision before it had.</summary>
    public IReadOnlyList<Event> EventsAt(long revision) => History[(int)(revision - FirstRevision)].Events;

    /// <summary>Stages a put.</summary>
    public KeySpace Put(ByteString key, ByteString value, long lease = 0)
    {
        var old = Get(key);
        var pair = new Pair
        {
            Key = key,
            Value = value,
            Lease = lease,
            CreateRevision = old?.CreateRevision ?? Revision + 1,
            ModRevision = Revision + 1,
            Version = (old?.Version ?? 0) + 1,
        };
        var change = new Event { Kv = pair, PrevKv = old is null ? null : Get(key, Revision) };
        return Stage(change, Present.Remove(pair).Add(pair));
    }

    /// <summary>Stages the deletion of a range.</summary>
    public KeySpace Delete(ByteString key, ByteString end) =>
        Range(key, end).Aggregate(this, (keys, pair) => keys.Delete(pair.Key));

    /// <summary>Makes one revision of the staged writes, or none if there are none.</summary>
    public KeySpace Commit() =>
        Staged.IsEmpty ? this : this with { History = History.Add(new Version(Present, Staged)), Staged = [] };

    /// <summary>Makes a revision without events. RaftKv does that for a change of its users; etcd never does.</summary>
    public KeySpace Skip() => this with { History = History.Add(new Version(Present, [])) };

    /// <summary>Moves the revision ahead and forgets the history, as a restore does.</summary>
    public KeySpace Bump(long by) => this with { FirstRevision = Revision + by, History = [new Version(Present, [])] };

    public KeySpace Compact(long revision) => this with { Compacted = revision };

    public KeySpace Grant(long lease, long ttl) =>
        this with { Leases = Leases.Add(lease, ttl), LeasesPrint = LeasesPrint ^ PrintOf(lease, ttl) };

    /// <summary>Ends a lease and deletes its keys in one revision. Expiry is the same step.</summary>
    public KeySpace Revoke(long lease) => !Leases.TryGetValue(lease, out var ttl) ? this
        : KeysOf(lease).Aggregate(this, (keys, key) => keys.Delete(key)).Commit() with
        {
            Leases = Leases.Remove(lease),
            LeasesPrint = LeasesPrint ^ PrintOf(lease, ttl),
        };

    public bool Equals(KeySpace? other) => other is not null
        && (WritesPrint, LeasesPrint, Revision, Compacted)
            == (other.WritesPrint, other.LeasesPrint, other.Revision, other.Compacted);

    public override int GetHashCode() => (int)(WritesPrint ^ LeasesPrint) ^ (int)Compacted;

    public override string ToString() => $"revision {Revision}, {Present.Count} keys, {Leases.Count} leases";

    private static UInt128 PrintOf(long lease, long ttl) =>
        Fingerprint.Add(0, new LeaseGrantRequest { ID = lease, TTL = ttl });

    private static (int First, int Count) Find(Pairs pairs, ByteString key, ByteString end)
    {
        var found = pairs.IndexOf(new Pair { Key = key });
        var first = found < 0 ? ~found : found;
        if (end.IsEmpty)
            return (first, found < 0 ? 0 : 1);

        var last = IsOpen(end) ? pairs.Count : pairs.IndexOf(new Pair { Key = end });
        return (first, Math.Max(0, (last < 0 ? ~last : last) - first));
    }

    private Pairs At(long revision) => revision <= 0 ? Present : History[(int)(revision - FirstRevision)].Pairs;

    private KeySpace Delete(ByteString key)
    {
        var pair = new Pair { Key = key, ModRevision = Revision + 1 };
        var change = new Event { Type = Event.Types.EventType.Delete, Kv = pair, PrevKv = Get(key, Revision) };
        return Stage(change, Present.Remove(pair));
    }

    // A deletion differs from every put: its version is 0.
    private KeySpace Stage(Event change, Pairs present) => this with
    {
        Present = present,
        Staged = Staged.Add(change),
        WritesPrint = Fingerprint.Add(WritesPrint, change.Kv),
    };

    private sealed record Version(Pairs Pairs, ImmutableList<Event> Events);
}
