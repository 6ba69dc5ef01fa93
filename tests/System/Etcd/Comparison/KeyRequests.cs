using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using static RaftKv.Etcd.Protocol.Compare.Types;
using static RaftKv.SystemTests.Etcd.Comparison.FieldValues;
using Pair = RaftKv.Etcd.Protocol.KeyValue;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>Draws requests of the services KV, Lease, Watch, Lock and Election.</summary>
internal sealed class KeyRequests(FieldValues draw)
{
    private const int MaxOperations = 128;
    private const int MaxRequestBytes = 1536 * 1024;

    public RangeRequest Range()
    {
        var (key, end) = draw.Range();
        var sorts = draw.Chance(0.4);
        return new RangeRequest
        {
            Key = key,
            RangeEnd = end,
            Limit = draw.Chance(0.4) ? draw.Near(draw.OneOf(1, 2, draw.Keys.Count(key, end))) : 0,
            Revision = draw.Chance(0.25) ? draw.Revision() : 0,
            SortOrder = sorts ? draw.Member<RangeRequest.Types.SortOrder>() : default,
            SortTarget = sorts ? draw.Member<RangeRequest.Types.SortTarget>() : default,
            Serializable = draw.Chance(0.2),
            KeysOnly = draw.Chance(0.2),
            CountOnly = draw.Chance(0.1),
            MinModRevision = Bound(pair => pair.ModRevision),
            MaxModRevision = Bound(pair => pair.ModRevision),
            MinCreateRevision = Bound(pair => pair.CreateRevision),
            MaxCreateRevision = Bound(pair => pair.CreateRevision),
        };

        long Bound(Func<Pair, long> field) => draw.Chance(0.08) ? draw.Near(field(PairIn(key, end))) : 0;
    }

    public PutRequest Put()
    {
        var (keepsValue, keepsLease) = (draw.Chance(0.08), draw.Chance(0.08));
        return new PutRequest
        {
            Key = draw.Key(),
            Value = keepsValue && !draw.IsOdd() ? ByteString.Empty : draw.Value(),
            Lease = (keepsLease ? draw.IsOdd() : draw.Chance(0.2)) ? draw.Lease() : 0,
            PrevKv = draw.Chance(0.3),
            IgnoreValue = keepsValue,
            IgnoreLease = keepsLease,
        };
    }

    public DeleteRangeRequest Delete()
    {
        var (key, end) = draw.Chance(0.5) ? draw.Range() : (draw.Key(), ByteString.Empty);
        return new DeleteRangeRequest { Key = key, RangeEnd = end, PrevKv = draw.Chance(0.4) };
    }

    public TxnRequest Txn(int depth = 0) => new()
    {
        Compare = { Several(draw.Below(3), Condition) },
        Success = { Several(draw.Below(4), () => Operation(depth)) },
        Failure = { Several(draw.Below(3), () => Operation(depth)) },
    };

    public CompactionRequest Compact() => new() { Revision = draw.Revision(), Physical = draw.Chance(0.3) };

    /// <summary>A request at a limit of its size, and one that removes what it has written.</summary>
    public IEnumerable<IMessage> Large()
    {
        var length = MaxOperations + draw.OneOf(-1, 0, 0, 1);
        var puts = Enumerable.Range(0, length).Select(i => Wrap(new PutRequest { Key = Bytes($"big{i}") })).ToList();
        var value = ByteString.CopyFrom(new byte[MaxRequestBytes + draw.OneOf(-100, 100)]);
        var half = new TxnRequest { Compare = { Several(length / 2, Holding) }, Success = { puts[(length / 2)..] } };
        yield return draw.Below(8) switch
        {
            0 => new PutRequest { Key = Bytes("big"), Value = value },
            1 => new RangeRequest { Key = value },
            2 => new TxnRequest { Success = { Wrap(new PutRequest { Key = Bytes("big"), Value = value }) } },
            3 => new TxnRequest { Compare = { Several(length, Holding) } },
            4 => new TxnRequest { Success = { puts }, Failure = { puts } },
            5 => new TxnRequest { Success = { puts[..(length / 2)], Wrap(half) } },
            6 => new TxnRequest { Compare = { Several(length, Holding) }, Success = { puts } },
            _ => Enumerable.Range(0, draw.OneOf(14, 15, 16, 17)).Aggregate(
                new TxnRequest { Success = { puts[0] } }, (inner, _) => new TxnRequest { Success = { Wrap(inner) } }),
        };
        yield return new DeleteRangeRequest { Key = Bytes("big"), RangeEnd = Bytes("bih"), PrevKv = draw.Chance(0.5) };

        static Compare Holding() => new() { Key = Bytes("absent") };
    }

    public IMessage Lease() => draw.Below(10) switch
    {
        < 3 => new LeaseGrantRequest
        {
            ID = draw.Chance(0.1) ? 0 : draw.LeaseId(),
            TTL = draw.Chance(0.7) ? 100_000 : draw.Near(draw.OneOf(1, 2, 9_000_000_000)),
        },
        3 => new LeaseRevokeRequest { ID = draw.Lease() },
        < 6 => new LeaseKeepAliveRequest { ID = draw.Lease() },
        < 9 => new LeaseTimeToLiveRequest { ID = draw.Lease(), Keys = draw.Chance(0.7) },
        _ => new LeaseLeasesRequest(),
    };

    public WatchRequest Watch()
    {
        var (key, end) = draw.Range();
        var id = draw.IsOdd() ? draw.OneOf(long.MaxValue, long.MinValue, -2) : draw.Below(6);
        return draw.Below(10) switch
        {
            < 4 => new WatchRequest { CancelRequest = new() { WatchId = id } },
            4 => draw.IsOdd() ? new WatchRequest() : new WatchRequest { ProgressRequest = new() },
            _ => new WatchRequest
            {
                CreateRequest = new WatchCreateRequest
                {
                    Key = key,
                    RangeEnd = end,
                    StartRevision = draw.Chance(0.4) ? draw.Revision() + draw.OneOf(0, 0, 0, 3) : 0,
                    ProgressNotify = draw.Chance(0.2),
                    Filters = { Several(draw.OneOf(0, 0, 0, 1, 2), draw.Member<WatchCreateRequest.Types.FilterType>) },
                    PrevKv = draw.Chance(0.5),
                    WatchId = draw.Chance(0.3) ? id : 0,
                    Fragment = draw.Chance(0.3),
                },
            },
        };
    }

    /// <summary>A request of Lock or Election. It has a lease: a server's own id would end up in a key.</summary>
    public IMessage Election()
    {
        var name = Bytes(draw.IsOdd() ? "" : draw.OneOf("a", "b", "c/d"));
        var lease = draw.Lease() is > 0 and var id ? id : 1;
        var held = PairIn(Bytes($"{name.ToStringUtf8()}/"), Bytes($"{name.ToStringUtf8()}0"));
        var leader = draw.IsOdd() ? null : new LeaderKey
        {
            Name = name,
            Key = held.Key.IsEmpty || draw.IsOdd() ? draw.Key() : held.Key,
            Rev = draw.Chance(0.8) ? held.CreateRevision : draw.Near(held.CreateRevision),
            Lease = held.Lease > 0 && draw.Chance(0.9) ? held.Lease : lease,
        };
        return draw.Below(6) switch
        {
            0 => new LockRequest { Name = name, Lease = lease },
            1 => new UnlockRequest { Key = leader?.Key ?? ByteString.Empty },
            2 => new CampaignRequest { Name = name, Lease = lease, Value = draw.Value() },
            3 => new ProclaimRequest { Leader = leader, Value = draw.Value() },
            4 => new ResignRequest { Leader = leader },
            _ => new LeaderRequest { Name = name },
        };
    }

    private static List<T> Several<T>(int count, Func<T> make) => [.. Enumerable.Range(0, count).Select(_ => make())];

    private static RequestOp Wrap(IMessage request) => request switch
    {
        RangeRequest range => new RequestOp { RequestRange = range },
        PutRequest put => new RequestOp { RequestPut = put },
        DeleteRangeRequest delete => new RequestOp { RequestDeleteRange = delete },
        _ => new RequestOp { RequestTxn = (TxnRequest)request },
    };

    private RequestOp Operation(int depth) => draw.IsOdd() && draw.Chance(0.1) ? new RequestOp() : Wrap(
        draw.Below(depth < 3 ? 9 : 8) switch
        {
            < 3 => Range(),
            < 7 => Put(),
            7 => Delete(),
            _ => Txn(depth + 1),
        });

    private Compare Condition()
    {
        var (key, end) = draw.Chance(0.4) ? draw.Range() : (draw.Key(), ByteString.Empty);
        var pair = PairIn(key, end);
        var compare = new Compare
        {
            Key = key,
            RangeEnd = end,
            Target = draw.Member<CompareTarget>(),
            Result = draw.Member<CompareResult>(),
        };

        // The operand is sometimes missing, or in the field of another target.
        switch (draw.IsOdd() ? (CompareTarget)draw.Below(6) : compare.Target)
        {
            case CompareTarget.Version:
                compare.Version = draw.Near(pair.Version);
                break;
            case CompareTarget.Create:
                compare.CreateRevision = draw.Near(pair.CreateRevision);
                break;
            case CompareTarget.Mod:
                compare.ModRevision = draw.Near(pair.ModRevision);
                break;
            case CompareTarget.Lease:
                compare.Lease = draw.Near(pair.Lease);
                break;
            case CompareTarget.Value:
                compare.Value = draw.Chance(0.5) ? pair.Value : draw.Value();
                break;
        }

        return compare;
    }

    private Pair PairIn(ByteString key, ByteString end) =>
        draw.OneOf([.. draw.Keys.Range(key, end).DefaultIfEmpty(new Pair())]);
}
