using System.Text;
using System.Text.Unicode;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Draws the arguments of one operation. It looks at the model, so that compares often hold, and revisions and leases
/// lie at the edges of what exists.
/// </summary>
internal sealed class RequestDraws(IDecisions choose, SeedConfiguration configuration, CheckedStore store, string name)
{
    /// <summary>Keys that are prefixes and neighbours of each other, or share a shard, or look like a lock's.</summary>
    private static readonly KvKey[] _tricky =
    [
        "a", "a/1", "a/2", "a\0", "ab", "b", new([(byte)'b', 255]), new([255]), new([255, 255]), "{t}1", "x{t}", "{}t",
        "lock/a/x",
    ];

    private static readonly KvKey[] _prefixes = ["", "", "a", "a/", "b", "k", "k1", new([255])];

    private static readonly KvKey[] _taggedKeys = ["{t}", "{t}1", "{t}/1", "{t}/{u}", "x{t}1", "{u}1", "{tu}", "{}{t}"];

    /// <summary>The last two only look as if they had a tag.</summary>
    private static readonly KvKey[] _taggedPrefixes = ["{t}", "{t}", "{t}", "{t}/", "x{t}", "{u}", "{t", "{}"];

    private int _values;
    private int? _shard;

    /// <summary>Whether some keys belong to the cluster itself, or come before those.</summary>
    public bool DrawsAllKeys { get; set; }

    private KvLimits Limits => configuration.Storage.Limits;

    public static KvKey KeyOf(int number) => number < _tricky.Length ? _tricky[number] : $"k{number}";

    public bool OneIn(int count) => choose.Choose("one in", count) == count - 1;

    public bool InPercent(int percent) => choose.Choose("per cent", 100) >= 100 - percent;

    public int Below(int count) => choose.Choose("below", count);

    public T Any<T>(params ReadOnlySpan<T> values) => values[choose.Choose("any", values.Length)];

    /// <summary>A time of whole milliseconds, in election time-outs.</summary>
    public TimeSpan Time(int least, int most)
    {
        var ms = (int)configuration.ElectionTimeout.TotalMilliseconds;
        return TimeSpan.FromMilliseconds((least * ms) + choose.Choose("time", ((most - least) * ms) + 1));
    }

    /// <summary>A key. Those of one operation are mostly in one shard.</summary>
    public KvKey Key()
    {
        if (DrawsAllKeys && OneIn(6))
            return Any<KvKey>("\0raftkv/", "\0raftkv/x", "\0a");
        if (OneIn(60))
            return new string('z', Limits.MaxKeyBytes + choose.Choose("too long", 2));
        for (var tries = 0; ; tries++)
        {
            var key = store.IsSharded && OneIn(3)
                ? Any(_taggedKeys)
                : KeyOf(choose.Choose("key", configuration.Operations?.Keys ?? _tricky.Length));
            var shard = RequestRules.ShardOf(key, store.Oracles.Count);
            if (shard == (_shard ??= shard) || tries == 6)
                return key;
        }
    }

    /// <summary>A text that no other write has.</summary>
    public string UniqueText() => $"{name}.{++_values} ";

    /// <summary>A text that no other write has, unless it is empty. Some are as long as the limit allows.</summary>
    public string Text()
    {
        var text = UniqueText();
        return choose.Choose("length", 30) switch
        {
            0 => "",
            1 or 2 when Limits.MaxValueBytes < 2_000 => text.PadRight(Limits.MaxValueBytes + Any(-1, 0, 1), '.'),
            3 when Limits.MaxValueBytes > 1_000 => text.PadRight(Any(512, 1_100), '.'),
            _ => text,
        };
    }

    public ReadOnlyMemory<byte> Value() => Encoding.UTF8.GetBytes(Text());

    /// <summary>Mostly the value that a key has.</summary>
    public ReadOnlyMemory<byte>? Expected(KvKey key) =>
        OneIn(4) ? Any<ReadOnlyMemory<byte>?>(null, Value()) : store.OracleOf(key).Present.Find(key)?.Value;

    /// <summary>A recent revision, or one at an end of the history, or just beyond it.</summary>
    public long Revision()
    {
        var state = store.Oracles[_shard ?? 0].Present;
        return Math.Max(1, choose.Choose("revision", 8) switch
        {
            0 => state.Revision + Any(0, 1, 3),
            1 => state.Oldest + Any(-1, 0, 1),
            _ => state.Revision - choose.Choose("age", 1 << choose.Choose("age", 7)),
        });
    }

    /// <summary>Mostly a lease that lives, in the shard of the operation's keys.</summary>
    public long Lease(Func<long, bool>? isWanted = null)
    {
        _shard ??= store.IsSharded ? Below(store.Oracles.Count) : 0;
        long[] ids = [.. store.Oracles[_shard.Value].Leases.Keys.Where(isWanted ?? (_ => true))];
        return ids.Length > 0 && !OneIn(8) ? Any<long>(ids) : Any(1, 2, 3);
    }

    /// <summary>A range without a limit or a revision.</summary>
    public KvScan Range() => (store.IsSharded && !OneIn(5) ? Any(0, 6) : choose.Choose("range", 6)) switch
    {
        0 => KvScan.Of(Key()),
        1 => new KvScan { From = Key(), To = OneIn(3) ? null : Key() },
        2 => new KvScan { Prefix = Any(_prefixes), From = OneIn(2) ? Key() : "", To = OneIn(2) ? Key() : null },
        < 6 => new KvScan { Prefix = Any(_prefixes) },
        _ => TaggedRange(),
    };

    public KvScan Page(bool isPast)
    {
        var range = store.IsSharded && !isPast && OneIn(2) ? new KvScan { Prefix = Any(_prefixes) } : Range();
        return range with { Limit = Any(0, 0, 1, 2, 3), CountOnly = OneIn(8), Revision = isPast ? Revision() : 0 };
    }

    public KvRequest Put()
    {
        var put = KvRequest.Put(Key(), Value()) with { ReturnPrevious = OneIn(3) };
        return choose.Choose("options", configuration.Operations?.Leases == 0 ? 30 : 8) switch
        {
            0 => put with { KeepLease = true },
            1 => put with { KeepValue = true, Value = default, Lease = OneIn(2) ? Lease() : 0 },
            < 5 => put with { Lease = Lease() },
            _ => put,
        };
    }

    public KvRequest Delete() => (OneIn(2) ? KvRequest.Delete(Key()) : KvRequest.DeleteRange(Outside(Range())))
        with
    { ReturnPrevious = OneIn(2) };

    public KvRequest Read() => choose.Choose("read", 4) switch
    {
        0 => KvRequest.Get(Key()),
        1 => KvRequest.Transact(Transaction(writes: false)),
        _ => KvRequest.Scan(Page(isPast: OneIn(3))),
    };

    public KvTransaction Transaction(bool writes, int depth = 1)
    {
        return new(Some(2, Compare), Some(4, Part), Some(2, Part));

        KvRequest Part() => choose.Choose("part", writes ? 12 : 4) switch
        {
            0 when depth < 3 => KvRequest.Transact(Transaction(writes, depth + 1)),
            < 3 => KvRequest.Get(Key()),
            3 => KvRequest.Scan(Outside(Page(isPast: OneIn(2)))),
            < 6 => KvRequest.Append(Key(), Value()),
            < 8 => Delete(),
            _ => Put(),
        };
    }

    /// <summary>Any request that a state machine runs. An almost empty store gets keys and leases first.</summary>
    public KvRequest Request() => choose.Choose("request", store.Oracle.Present.KeyCount < 5 ? 4 : 25) switch
    {
        0 or 23 => KvRequest.GrantLease(TimeSpan.FromMilliseconds(Any(1, 6, 12, 300)), Any(0, 1, 2, -1)),
        < 3 when (store.Oracle.Leases.Count == 0 ? 0 : Lease()) is var lease => KvRequest.Transact(
            new([], Some(8, () => KvRequest.Put(Key(), Value()) with { Lease = lease }), [])),
        < 7 => Read(),
        < 10 => KvRequest.Scan(Page(isPast: true)),
        < 13 => Put(),
        < 15 => Delete(),
        15 => KvRequest.Append(Key(), Value()),
        16 when Key() is var key => KvRequest.CompareAndSwap(key, Expected(key), Value()),
        17 => KvRequest.Compact(Revision()),
        18 => Any(KvRequest.RenewLease(Lease()), KvRequest.ReadLeases(OneIn(3) ? 0 : Lease())),
        19 => KvRequest.RevokeLease(Lease()),
        _ => KvRequest.Transact(Transaction(writes: true)),
    };

    /// <summary>Like <see cref="Invalid"/>, with the requests that a Clerk cannot send.</summary>
    public KvRequest Malformed() => Within(Any(0, 0, 1), choose.Choose("malformed", 9) switch
    {
        < 4 => new KvRequest((KvOperation)(1 + Below(5)), Any("", "a", "a", "a"), new byte[Any(0, 0, 1)]) with
        { Lease = Any(-1, 0, 0, 1), KeepValue = OneIn(4), KeepLease = OneIn(4), ReturnPrevious = OneIn(4) },
        4 => KvRequest.GrantLease(TimeSpan.FromMilliseconds(Any(1, 9e12) + Any(-0.5, 0, 1)), Any(-1, 0, 1)),
        5 => Any(KvRequest.Scan(Page()), KvRequest.DeleteRange(Page()), KvRequest.ReadLeases(Any(-1, 0))),
        6 => KvRequest.Transact(new([Compare() with { Key = Any("", "a"), Range = OneIn(2) ? Page() : null }], [], [])),
        _ => Invalid(),
    });

    /// <summary>A request that is invalid in every state, or at the edge of that.</summary>
    public KvRequest Invalid() => choose.Choose("invalid", 14) switch
    {
        0 => KvRequest.Put(Key(), "x"u8.ToArray()) with { KeepValue = true },
        1 => KvRequest.Put(Key(), Value()) with { KeepLease = true, Lease = Lease() },
        2 => KvRequest.Append(Key(), Value()) with { ReturnPrevious = true },
        3 => KvRequest.Delete(Key()) with { Lease = Lease() },
        4 => KvRequest.DeleteRange(Range() with { Limit = 1 }),
        5 => KvRequest.Compact(0),
        6 => KvRequest.GrantLease(Any(TimeSpan.Zero, TimeSpan.FromDays(200_000))),
        7 => Any(KvRequest.RenewLease(0), KvRequest.RevokeLease(0)),
        8 => Within(Any(0, 1), Any(KvRequest.Put("\0raftkv/x", Value()), KvRequest.Delete("\0raftkv/x"))),
        9 => Within(Any(16, 17), Put()),
        10 => KvRequest.Transact(new([Compare() with { Key = "", Range = Range() with { Limit = 1 } }], [], [])),
        11 => KvRequest.CompareAndSwap("\0raftkv/x", null, Value()),
        12 => KvRequest.Scan(new KvScan { Revision = -1 }),
        _ => KvRequest.Put(new string('z', Limits.MaxKeyBytes + 1), Value()),
    };

    /// <summary>The overload for text gets the values of an even length.</summary>
    private static KvCompare CompareValue(KvKey key, KvRelation relation, ReadOnlyMemory<byte> value) =>
        value.Length % 2 == 0 && Utf8.IsValid(value.Span)
            ? KvCompare.Of(key, relation, Encoding.UTF8.GetString(value.Span))
            : KvCompare.Of(key, relation, value);

    private KvScan TaggedRange()
    {
        var range = new KvScan { Prefix = Any(_taggedPrefixes), From = OneIn(4) ? Any(_taggedKeys) : "" };
        _shard ??= RequestRules.ShardOf(range, store.Oracles.Count);
        return range;
    }

    private KvScan Page() => Range() with { Limit = Any(-1, 0, 0, 1), Revision = Any(-1, 0, 0, 1) };

    private static KvRequest Within(int transactions, KvRequest request) =>
        transactions == 0 ? request : KvRequest.Transact(new([], [Within(transactions - 1, request)], []));

    /// <summary>Begins a range after the cluster's own keys, if it may have any. Only plain reads skip them.</summary>
    private KvScan Outside(KvScan range)
    {
        var mayHaveUsers = store.Users is not null || configuration.Operator is not null;
        return mayHaveUsers && range is { Prefix.Length: 0, From.Length: 0 } ? range with { From = "\u0001" } : range;
    }

    private KvCompare Compare()
    {
        var key = Key();
        var item = store.OracleOf(key).Present.Find(key).GetValueOrDefault();
        var relation = OneIn(2) ? KvRelation.Equal : Any(Enum.GetValues<KvRelation>());
        var (target, number) = Any(
            (KvTarget.Value, 0L), (KvTarget.Version, item.Version), (KvTarget.CreateRevision, item.CreateRevision),
            (KvTarget.ModRevision, item.ModRevision), (KvTarget.Lease, item.Lease));
        var compare = target != KvTarget.Value ? KvCompare.Of(key, target, relation, number + Any(0, 0, 1, -1))
            : Expected(key) is { } value ? CompareValue(key, relation, value)
            : new KvCompare(key, null) { Relation = relation };
        return OneIn(5) ? compare with { Key = "", Range = Outside(Range()) } : compare;
    }

    private T[] Some<T>(int most, Func<T> draw) =>
        [.. Enumerable.Range(0, choose.Choose("some", most + 1)).Select(_ => draw())];
}
