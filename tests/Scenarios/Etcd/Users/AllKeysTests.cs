using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using Xunit;
using static RaftKv.Scenarios.Etcd.Users.UsersLab;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>All keys and lease ids belong to etcd's clients, except for the cluster's own keys.</summary>
public sealed class AllKeysTests
{
    [Fact]
    public void Ranges_pass_over_the_users() => Run(async lab =>
    {
        var zero = Bytes("\0");
        string[] keys = ["\0", "\0raftkv", "\0raftkv0", "a"];
        foreach (var key in keys)
            await lab.AsRootAsync(new PutRequest { Key = Bytes(key), Value = Bytes("v") });

        var all = await lab.AsRootAsync<RangeResponse>(new RangeRequest { Key = zero, RangeEnd = zero });
        Assert.Equal(keys, all.Kvs.Select(pair => pair.Key.ToStringUtf8()));
        var own = await lab.AsRootAsync<RangeResponse>(new RangeRequest { Key = Bytes("\0raftkv/users") });
        Assert.Equal((0, 0), (own.Count, own.Kvs.Count));

        var compare = new Compare { Key = zero, RangeEnd = zero, Value = Bytes("v") };
        compare.Target = Compare.Types.CompareTarget.Value;
        var deletion = new DeleteRangeRequest { Key = zero, RangeEnd = zero, PrevKv = true };
        var result = await lab.AsRootAsync<TxnResponse>(new TxnRequest
        {
            Compare = { compare },
            Success = { new RequestOp { RequestDeleteRange = deletion } },
        });
        Assert.True(result.Succeeded);
        Assert.Equal(4, result.Responses[0].ResponseDeleteRange.Deleted);
        Assert.Equal(all.Kvs, result.Responses[0].ResponseDeleteRange.PrevKvs);
        Assert.True(RestoredUsers.Of(lab.Server.StateMachine).Enabled);
    });

    [Fact]
    public void The_hash_of_a_revision_stays_when_the_users_change() => Run(async lab =>
    {
        var before = await lab.AsRootAsync<HashKVResponse>(new HashKVRequest());

        await lab.AsRootAsync(new AuthRoleAddRequest { Name = "later" });

        var after = await lab.AsRootAsync<HashKVResponse>(new HashKVRequest { Revision = before.HashRevision });
        Assert.Equal(before.Hash, after.Hash);
    });

    [Fact]
    public void A_lock_cannot_name_the_prefix_of_the_cluster() => Run(async lab =>
    {
        var request = new LeaderRequest { Name = Bytes("\0raftkv") };
        var failure = await lab.Begin(request, "root").End;
        Assert.Equal(GrpcStatus.InvalidArgument, failure?.Status);
    });

    [Fact]
    public void A_lease_with_a_negative_id_holds_a_lock() => Run(async lab =>
    {
        await lab.AsRootAsync(new LeaseGrantRequest { ID = 7, TTL = 100 });
        await lab.AsRootAsync(new LeaseGrantRequest { ID = 9, TTL = 50 });
        await lab.AsRootAsync(new LeaseGrantRequest { ID = -255, TTL = 200 });
        var held = await lab.AsRootAsync<LockResponse>(new LockRequest { Name = Bytes("l"), Lease = -255 });
        Assert.Equal("l/-ff", held.Key.ToStringUtf8());
        var list = await lab.AsRootAsync<LeaseLeasesResponse>(new LeaseLeasesRequest());
        Assert.Equal([9, 7, -255], list.Leases.Select(lease => lease.ID));

        await lab.AsRootAsync(new LeaseRevokeRequest { ID = -255 });
        Assert.Empty((await lab.AsRootAsync<RangeResponse>(new RangeRequest { Key = held.Key })).Kvs);
    });
}
