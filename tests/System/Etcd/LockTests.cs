using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Rigs.EtcdNode;

namespace RaftKv.SystemTests.Etcd;

/// <summary>Locks and elections as services, which <c>etcdctl</c> does not use.</summary>
public sealed class LockTests(EtcdNode node) : IClassFixture<EtcdNode>
{
    [Fact]
    public async Task A_client_that_gives_up_leaves_nobody_waiting()
    {
        var held = await LockAsync();
        var late = await Assert.ThrowsAsync<GrpcFailure>(() => LockAsync(("grpc-timeout", "2S")));
        Assert.StartsWith("4 ", late.Message, StringComparison.Ordinal);
        await Eventually.HoldsAsync("only the holder has a key", async () => await CountAsync("lock/") == 1);
        var next = LockAsync();
        await Eventually.HoldsAsync("only two clients have a key", async () => await CountAsync("lock/") == 2);
        Assert.False(next.IsCompleted);
        await node.Client.CallAsync(
            "/v3lockpb.Lock/Unlock", new UnlockRequest { Key = held.Key }, UnlockResponse.Parser);
        Assert.NotEqual(held.Key, (await next).Key);
    }

    [Fact]
    public async Task An_election_has_one_leader_and_its_observers_see_each_value()
    {
        const string Name = "election";
        var missing = await Assert.ThrowsAsync<GrpcFailure>(() => node.Client.CallAsync(
            "/v3electionpb.Election/Leader", new LeaderRequest { Name = Bytes(Name) }, LeaderResponse.Parser));
        Assert.Equal("2 election: no leader", missing.Message);

        await using var observer = await node.Client.OpenAsync(
            "/v3electionpb.Election/Observe", LeaderResponse.Parser);
        await observer.WriteAsync(new LeaderRequest { Name = Bytes(Name) });
        var first = await CampaignAsync(Name, "one");
        Assert.Equal("one", (await observer.ReadAsync())!.Kv.Value.ToStringUtf8());
        var second = CampaignAsync(Name, "two");
        await node.Client.CallAsync(
            "/v3electionpb.Election/Proclaim", new ProclaimRequest { Leader = first, Value = Bytes("uno") },
            ProclaimResponse.Parser);
        Assert.Equal("uno", (await observer.ReadAsync())!.Kv.Value.ToStringUtf8());
        Assert.False(second.IsCompleted);

        await node.Client.CallAsync(
            "/v3electionpb.Election/Resign", new ResignRequest { Leader = first }, ResignResponse.Parser);
        Assert.Equal("two", (await observer.ReadAsync())!.Kv.Value.ToStringUtf8());
        Assert.True((await second).Rev > first.Rev);
        var late = await Assert.ThrowsAsync<GrpcFailure>(() => node.Client.CallAsync(
            "/v3electionpb.Election/Proclaim", new ProclaimRequest { Leader = first, Value = Bytes("x") },
            ProclaimResponse.Parser));
        Assert.Equal("2 election: not leader", late.Message);
    }

    [Fact]
    public async Task Campaigns_without_a_lease_get_one_and_exclude_each_other()
    {
        var first = (await CampaignAsync()).Leader;
        var second = CampaignAsync();
        await Eventually.HoldsAsync("both joined", async () => second.IsCompleted || await CountAsync("bare/") == 2);
        Assert.False(second.IsCompleted);
        await node.Client.CallAsync(
            "/etcdserverpb.Lease/LeaseRevoke", new LeaseRevokeRequest { ID = first.Lease }, LeaseRevokeResponse.Parser);
        Assert.NotEqual(first.Key, (await second).Leader.Key);

        Task<CampaignResponse> CampaignAsync() => node.Client.CallAsync(
            "/v3electionpb.Election/Campaign", new CampaignRequest { Name = Bytes("bare") }, CampaignResponse.Parser);
    }

    private Task<LockResponse> LockAsync(params (string Name, string Value)[] headers) => node.Client.CallAsync(
        "/v3lockpb.Lock/Lock", new LockRequest { Name = Bytes("lock") }, LockResponse.Parser, headers);

    private async Task<LeaderKey> CampaignAsync(string name, string value)
    {
        var lease = await node.Client.CallAsync(
            "/etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest { TTL = 600 }, LeaseGrantResponse.Parser);
        var request = new CampaignRequest { Name = Bytes(name), Lease = lease.ID, Value = Bytes(value) };
        return (await node.Client.CallAsync(
            "/v3electionpb.Election/Campaign", request, CampaignResponse.Parser)).Leader;
    }

    private async Task<long> CountAsync(string prefix) => (await node.RangeAsync(new RangeRequest
    {
        Key = Bytes(prefix),
        RangeEnd = Bytes(prefix[..^1] + "0"),
        CountOnly = true,
    })).Count;
}
