using Google.Protobuf;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Cluster;
using Right = RaftKv.Etcd.Protocol.Permission.Types.Type;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>
/// Makes each call for keys, leases, locks and elections as a user who lacks exactly one permission for it. The guest
/// may read the keys of one lock, and write one of them. Authentication must be on.
/// </summary>
internal sealed class GuestCheck(EtcdClient client, SimCluster cluster)
{
    private const string Guest = "guest";
    private const long Lease = 77;

    private static readonly ByteString _lock = ByteString.CopyFromUtf8("g");
    private static readonly ByteString _writable = ByteString.CopyFromUtf8("g/0");
    private static readonly ByteString _readable = ByteString.CopyFromUtf8($"g/{Lease:x}");
    private static readonly ByteString _hidden = ByteString.CopyFromUtf8("h");

    private static LeaderKey Leader => new() { Name = _lock, Key = _readable, Lease = Lease, Rev = 1 };

    private static IMessage[] Forbidden =>
    [
        new RangeRequest { Key = _hidden },
        new PutRequest { Key = _readable },
        new PutRequest { Key = _writable, Lease = Lease },
        new DeleteRangeRequest { Key = _writable, RangeEnd = _hidden },
        new TxnRequest { Compare = { new Compare { Key = _hidden } } },
        new TxnRequest { Failure = { new RequestOp { RequestPut = new() { Key = _readable } } } },
        new LeaseRevokeRequest { ID = Lease },
        new LeaseTimeToLiveRequest { ID = Lease, Keys = true },
        new LeaseLeasesRequest(),
        new LockRequest { Name = _lock },
        new LockRequest { Name = _lock, Lease = Lease },
        new UnlockRequest { Key = _readable },
        new CampaignRequest { Name = _lock },
        new ProclaimRequest { Leader = Leader },
        new ResignRequest { Leader = Leader },
        new LeaderRequest { Name = _hidden },
    ];

    public async Task RunAsync()
    {
        await SetUpAsync();
        foreach (var request in Forbidden)
        {
            var call = await client.RepeatAsync(request, new Login(Guest));
            if (call.Error?.Code != (int)GrpcStatus.PermissionDenied)
                throw new InvariantViolationException(
                    EtcdProperties.Permissions, $"{call} is not denied, but gets {call.Error?.Text ?? "an answer"}");
        }

        await client.InsistAsync(new LeaseRevokeRequest { ID = Lease });
    }

    private async Task SetUpAsync()
    {
        var keysOfLock = new Permission
        {
            PermType = Right.Read,
            Key = ByteString.CopyFromUtf8("g/"),
            RangeEnd = ByteString.CopyFromUtf8("g0"),
        };
        var oneKey = new Permission { PermType = Right.Write, Key = _writable };
        IMessage[] steps =
        [
            new AuthUserAddRequest { Name = Guest, Password = Guest },
            new AuthRoleAddRequest { Name = Guest },
            new AuthRoleGrantPermissionRequest { Name = Guest, Perm = keysOfLock },
            new AuthRoleGrantPermissionRequest { Name = Guest, Perm = oneKey },
            new AuthUserGrantRoleRequest { User = Guest, Role = Guest },
        ];
        foreach (var step in steps)
            await client.InsistAsync(step);
        await client.UntilAsync(cluster.IsSettled);
        await client.InsistAsync(new LeaseGrantRequest { ID = Lease, TTL = 3600 });
        await client.InsistAsync(new PutRequest { Key = _hidden, Lease = Lease });
    }
}
