using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.World;
using static Google.Protobuf.ByteString;
using static RaftKv.Etcd.Protocol.Compare.Types;
using static RaftKv.Etcd.Protocol.RangeRequest.Types;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>Draws the requests of the service KV, with every option. A few of them are malformed.</summary>
internal sealed class KeyRequests(Operation operation)
{
    private const int KeysOfBlock = 100;

    private readonly int _keys = operation.Notes.Configuration.Workload.Keys;

    /// <summary>As a first key it is the smallest one. As the end of a range it means "no end".</summary>
    public static ByteString Zero { get; } = CopyFrom(0);

    public static RangeRequest Everything => new() { Key = Zero, RangeEnd = Zero };

    public static PutRequest Put(string key, string value) =>
        new() { Key = CopyFromUtf8(key), Value = CopyFromUtf8(value) };

    /// <summary>Draws a key and an end: one key, some keys, a prefix, or all keys from one on.</summary>
    public (ByteString Key, ByteString End) Span()
    {
        var first = operation.Choose(_keys);
        return operation.Choose(22) switch
        {
            < 6 => (Key(first), Empty),
            < 11 => (Key(first), Key(first + 1 + operation.Choose(_keys - first))),
            < 16 => (CopyFromUtf8("k"), CopyFromUtf8("l")),
            16 => (Key(first), Key(operation.Choose(_keys))),
            17 => (Key(first), Zero),
            18 => (Key(first), After(Key(first))),
            19 => (After(Key(first)), After(Key(first + 1))),
            _ => (Zero, Zero),
        };
    }

    public ByteString AnyKey() => Key(operation.Choose(_keys));

    public RangeRequest Range()
    {
        var (key, end) = Span();
        var range = new RangeRequest
        {
            Key = operation.OneIn(200) ? Empty : key,
            RangeEnd = end,
            Limit = operation.OneIn(2) ? operation.Pick(1, 2, 3, _keys / 2, _keys) : 0,
            Revision = operation.OneIn(4) ? operation.Revision() : 0,
            Serializable = operation.OneIn(4),
            KeysOnly = operation.OneIn(6),
            CountOnly = operation.OneIn(10),
        };
        if (operation.OneIn(3))
        {
            range.SortOrder = (SortOrder)operation.Choose(operation.OneIn(30) ? 4 : 3);
            range.SortTarget = (SortTarget)operation.Choose(5);
        }

        if (operation.OneIn(5))
        {
            (range.MinModRevision, range.MaxModRevision) = (Bound(), Bound());
            (range.MinCreateRevision, range.MaxCreateRevision) = (Bound(), Bound());
        }

        return range;

        long Bound() => operation.OneIn(3) ? operation.Revision() : 0;
    }

    public PutRequest Put(long lease)
    {
        var put = new PutRequest
        {
            Key = operation.OneIn(200) ? Empty : Key(operation.Choose(_keys)),
            PrevKv = operation.OneIn(3),
            IgnoreValue = operation.OneIn(15),
            IgnoreLease = operation.OneIn(10),
        };
        if (!put.IgnoreValue || operation.OneIn(10))
            put.Value = CopyFromUtf8(operation.NewText().PadRight(operation.OneIn(10) ? 150 : 0, '.'));
        put.Lease = !put.IgnoreLease || operation.OneIn(10) ? lease : 0;
        return put;
    }

    public DeleteRangeRequest Delete()
    {
        var (key, end) = operation.OneIn(3) ? Span() : (Key(operation.Choose(_keys)), Empty);
        return new() { Key = operation.OneIn(100) ? Empty : key, RangeEnd = end, PrevKv = operation.OneIn(2) };
    }

    /// <summary>Its puts share a lease, because a member reads the keys of each lease at another time.</summary>
    public TxnRequest Transaction()
    {
        if (!operation.OneIn(10))
            return WithoutVanishingKeys(Transaction(operation.Lease(), depth: 0));
        var reads = new TxnRequest { Compare = { Compare() }, Success = { Read(), Read() }, Failure = { Read() } };
        foreach (var read in reads.Success.Concat(reads.Failure))
            read.RequestRange.Serializable = true;
        return reads;
    }

    /// <summary>Draws a compaction that leaves the changes after a revision, or that fails.</summary>
    public CompactionRequest Compaction(long witnessed)
    {
        var revision = operation.OneIn(10)
            ? Math.Min(witnessed, operation.OldestRevision())
            : witnessed - operation.Pick(0, 0, 0, 1, 3, 10);
        return new()
        {
            Revision = revision > 1 ? revision : operation.Pick(1_000_000, -1),
            Physical = operation.OneIn(2),
        };
    }

    /// <summary>Writes a block of keys in each transaction. The callers' first operations write all blocks.</summary>
    public async Task FillAsync(Incident incident)
    {
        var (workload, blocks) = (operation.Notes.Configuration.Workload, _keys / KeysOfBlock);
        var callers = workload.Clerks * workload.CallersPerClerk;
        var (first, step) = incident.Number == 1
            ? ((((incident.Lane / 10) - 1) * workload.CallersPerClerk) + (incident.Lane % 10), callers)
            : (operation.Choose(blocks), blocks);
        for (var block = first; block < blocks; block += step)
        {
            var lease = operation.Lease();
            var puts = Enumerable.Range(block * KeysOfBlock, KeysOfBlock).Select(key => new RequestOp
            {
                RequestPut = new() { Key = Key(key), Value = CopyFromUtf8(operation.NewText()), Lease = lease },
            });
            await operation.CallAsync(new TxnRequest { Success = { puts } }, Login.Root);
        }
    }

    /// <summary>etcd's check of a transaction misses an open deletion before a put that needs its key.</summary>
    private static TxnRequest WithoutVanishingKeys(TxnRequest transaction)
    {
        var parts = Oracle.KeyCalls.PartsOf(transaction).ToList();
        if (parts.OfType<DeleteRangeRequest>().Any(delete => delete.RangeEnd == Zero))
        {
            foreach (var put in parts.OfType<PutRequest>())
                put.IgnoreValue = put.IgnoreLease = false;
        }

        return transaction;
    }

    /// <summary>The next possible key.</summary>
    private static ByteString After(ByteString key) => CopyFrom([.. key.Span, 0]);

    private ByteString Key(int number) => number switch
    {
        0 when operation.Notes.Settings.HasAllKeys => CopyFromUtf8("\0a"),
        1 when operation.Notes.Settings.HasAllKeys => CopyFromUtf8("\0raftkv0"),
        _ => CopyFromUtf8("k" + $"{number}".PadLeft($"{_keys}".Length, '0') + PaddingOf(number)),
    };

    private string PaddingOf(int number) =>
        operation.Notes.Settings.HasLongKeys && number % 2 == 1 ? new string('-', 125 + number) : "";

    private RequestOp Read() => new() { RequestRange = Range() };

    private TxnRequest Transaction(long lease, int depth)
    {
        return new TxnRequest
        {
            Compare = { Enumerable.Range(0, operation.Pick(0, 1, 1, 1, 2)).Select(_ => Compare()) },
            Success = { operation.OneIn(100) ? [new RequestOp()] : Branch() },
            Failure = { Branch() },
        };

        IEnumerable<RequestOp> Branch() => Enumerable.Range(0, operation.Choose(Math.Min(_keys + 1, 4 - depth)))
            .Select(_ => operation.Choose(depth < 2 ? 10 : 8) switch
            {
                < 4 => new RequestOp { RequestPut = Put(operation.OneIn(2) ? lease : 0) },
                4 => new RequestOp { RequestDeleteRange = Delete() },
                < 8 => Read(),
                _ => new RequestOp { RequestTxn = Transaction(lease, depth + 1) },
            });
    }

    /// <summary>Compares with what a client has seen, so that both outcomes are likely.</summary>
    private Compare Compare()
    {
        var seen = operation.Recent(operation.Notes.Pairs, 3) is { } pair && !operation.OneIn(3) ? pair
            : new() { Key = Key(operation.Choose(_keys)), ModRevision = operation.Revision() };
        var compare = new Compare
        {
            Result = (CompareResult)operation.Choose(operation.OneIn(100) ? 5 : 4),
            Target = (CompareTarget)operation.Choose(operation.OneIn(100) ? 6 : 5),
        };
        (compare.Key, compare.RangeEnd) = operation.OneIn(4)
            ? Span()
            : (operation.OneIn(200) ? Empty : seen.Key, Empty);
        _ = compare.Target switch
        {
            CompareTarget.Version => compare.Version = seen.Version,
            CompareTarget.Create => compare.CreateRevision = seen.CreateRevision,
            CompareTarget.Mod => compare.ModRevision = seen.ModRevision,
            CompareTarget.Lease => compare.Lease = seen.Lease,
            _ => (compare.Value = seen.Value).Length,
        };
        return compare;
    }
}
