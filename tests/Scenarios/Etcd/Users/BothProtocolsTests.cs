using Google.Protobuf;
using RaftKv.Client;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using Xunit;
using static RaftKv.Scenarios.Etcd.Users.UsersLab;
using Right = RaftKv.Etcd.Protocol.Permission.Types.Type;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>One table of operations, roles and ranges gets the same decisions at both ports.</summary>
public sealed class BothProtocolsTests
{
    private const long Lease = 7;

    private static readonly string[] _keys = ["a", "b/1", "c"];
    private static readonly (string From, string To)[] _ranges =
        [("b/", "b0"), ("b/", "c1"), ("a", "b0"), ("\u0001", "")];

    public static TheoryData<string, int> Roles => new()
    {
        { "nothing", 2 },
        { "reads b/", 7 },
        { "writes b/", 8 },
        { "owns b/", 16 },
        { "owns b/ in two halves", 16 },
        { "owns one key", 12 },
        { "reads all", 19 },
        { "writes all", 21 },
        { "owns all", 48 },
    };

    [Theory]
    [MemberData(nameof(Roles))]
    public void A_user_may_do_the_same_with_either_protocol(string role, int permitted) => Run(async lab =>
    {
        await lab.AddUserAsync("eve", PermissionsOf(role));
        await using var clerk = await lab.ConnectAsync("eve");
        var byClerk = new List<string>();
        var byEtcd = new List<string>();
        foreach (var (name, leasedKey, ofClerk, ofEtcd) in Operations())
        {
            await GrantLeaseAsync(lab, leasedKey);
            if (await IsPermittedAsync(clerk, ofClerk))
                byClerk.Add(name);
            await GrantLeaseAsync(lab, leasedKey);
            if (await IsPermittedAsync(lab, ofEtcd))
                byEtcd.Add(name);
        }

        Assert.Equal(byEtcd, byClerk);
        Assert.True(permitted == byEtcd.Count, $"{byEtcd.Count}: {string.Join(", ", byEtcd)}");
    });

    private static Permission[] PermissionsOf(string role) => role switch
    {
        "reads b/" => [May(Right.Read, "b/", "b0")],
        "writes b/" => [May(Right.Write, "b/", "b0")],
        "owns b/" => [May(Right.Readwrite, "b/", "b0")],
        "owns b/ in two halves" => [May(Right.Readwrite, "b/", "b/5"), May(Right.Readwrite, "b/5", "b0")],
        "owns one key" => [May(Right.Readwrite, "b/1", "")],
        "reads all" => [May(Right.Read, "\0", "\0")],
        "writes all" => [May(Right.Write, "\0", "\0")],
        "owns all" => [May(Right.Readwrite, "\0", "\0")],
        _ => [],
    };

    private static Permission May(Right right, string key, string end) =>
        new() { PermType = right, Key = Bytes(key), RangeEnd = Bytes(end) };

    private static IEnumerable<Row> Operations() =>
    [
        .. _keys.SelectMany(OnKey),
        .. _ranges.SelectMany(range => OnRange(range.From, range.To)),
        new("grant", "a", KvRequest.GrantLease(TimeSpan.FromSeconds(2)), new LeaseGrantRequest { TTL = 2 }),
        new("renew no lease", "a", KvRequest.RenewLease(99), new LeaseKeepAliveRequest { ID = 99 }),
        new("compact", "a", KvRequest.Compact(2), new CompactionRequest { Revision = 2 }),
    ];

    private static IEnumerable<Row> OnKey(string key)
    {
        var put = KvRequest.Put(key, default);
        var etcdPut = new PutRequest { Key = Bytes(key) };
        yield return new($"get {key}", key, KvRequest.Get(key), new RangeRequest { Key = Bytes(key) });
        yield return new($"put {key}", key, put, etcdPut);
        yield return new(
            $"swap {key}", key, put with { ReturnPrevious = true }, new PutRequest(etcdPut) { PrevKv = true });
        yield return new($"delete {key}", key, KvRequest.Delete(key), new DeleteRangeRequest { Key = Bytes(key) });
        yield return new(
            $"compare {key}, else put b/1", key,
            KvRequest.Transact(
                new([KvCompare.Of(key, KvTarget.Version, KvRelation.Equal, 0)], [], [KvRequest.Put("b/1", default)])),
            new TxnRequest
            {
                Compare = { new Compare { Key = Bytes(key), Version = 0 } },
                Failure = { new RequestOp { RequestPut = new PutRequest { Key = Bytes("b/1") } } },
            });
        yield return new(
            $"put b/1 on the lease of {key}", key, KvRequest.Put("b/1", default) with { Lease = Lease },
            new PutRequest { Key = Bytes("b/1"), Lease = Lease });
        yield return new($"renew {key}", key, KvRequest.RenewLease(Lease), new LeaseKeepAliveRequest { ID = Lease });
        yield return new($"revoke {key}", key, KvRequest.RevokeLease(Lease), new LeaseRevokeRequest { ID = Lease });
        yield return new(
            $"read the lease of {key}", key, KvRequest.ReadLeases(Lease),
            new LeaseTimeToLiveRequest { ID = Lease, Keys = true });
        yield return new($"list the lease of {key}", key, KvRequest.ReadLeases(), new LeaseLeasesRequest());
    }

    private static IEnumerable<Row> OnRange(string from, string to)
    {
        var range = new KvScan { From = from, To = to.Length == 0 ? null : (KvKey)to };
        var key = Bytes(from);
        var end = Bytes(to.Length == 0 ? "\0" : to);
        var delete = new DeleteRangeRequest { Key = key, RangeEnd = end };
        yield return new($"scan {range}", "a", KvRequest.Scan(range), new RangeRequest { Key = key, RangeEnd = end });
        yield return new($"delete {range}", "a", KvRequest.DeleteRange(range), delete);
        yield return new(
            $"take {range}", "a", KvRequest.DeleteRange(range) with { ReturnPrevious = true },
            new DeleteRangeRequest(delete) { PrevKv = true });
        yield return new(
            $"watch {range}", "a", KvRequest.Watch(range, 1, TimeSpan.FromMilliseconds(10)),
            new WatchRequest { CreateRequest = new() { Key = key, RangeEnd = end } });
    }

    /// <summary>Makes root's lease anew, with one key.</summary>
    private static async Task GrantLeaseAsync(UsersLab lab, string key)
    {
        var revoke = new LeaseRevokeRequest { ID = Lease };
        await lab.Begin(revoke, "root").End;
        await lab.AsRootAsync(new LeaseGrantRequest { ID = Lease, TTL = 600 });
        await lab.AsRootAsync(new PutRequest { Key = Bytes(key), Lease = Lease });
    }

    private static async Task<bool> IsPermittedAsync(Clerk clerk, KvRequest request)
    {
        try
        {
            await clerk.ExecuteAsync(request);
            return true;
        }
        catch (KvRejectedException denied) when (denied.Message.Contains("permission denied", StringComparison.Ordinal))
        {
            return false;
        }
    }

    private static async Task<bool> IsPermittedAsync(UsersLab lab, IMessage request)
    {
        var call = lab.Begin(request, "eve");
        call.EndRequests();
        var running = call.End;
        if (request is WatchRequest)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100), lab.Platform.Time);
            call.Cancel();
            await running;
            return !((WatchResponse)call.Responses[0]).Canceled;
        }

        var failure = await running;
        Assert.True(failure is null or { Status: GrpcStatus.PermissionDenied }, failure?.Message);
        return failure is null;
    }

    private sealed record Row(string Name, string LeasedKey, KvRequest OfClerk, IMessage OfEtcd);
}
