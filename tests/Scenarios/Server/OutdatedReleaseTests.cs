using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Wire;
using Xunit;
using Role = RaftKv.Consensus.Role;

namespace RaftKv.Scenarios.Server;

/// <summary>Members and clients from before the last release are refused. An unmet member stops nothing.</summary>
public sealed class OutdatedReleaseTests
{
    private static readonly ProtocolVersions _outdated = new(1, ProtocolVersions.Supported.Oldest - 1);

    [Fact]
    public void An_outdated_member_gets_nothing_costs_no_election_and_fails_the_status() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3);
        await cluster.StartAsync();
        var (leader, old) = (cluster.Leader, cluster.Follower.Replica.Raft.Id);
        var term = leader.Replica.Raft.Term;
        await RestartAsync(cluster, old, _outdated);
        await using var clerk = cluster.NewClerk();

        await clerk.PutAsync("k", "v");
        await rig.SleepAsync(LabCluster.ElectionTimeout * 10);

        Assert.Equal((Role.Leader, term), (leader.Replica.Raft.Role, leader.Replica.Raft.Term));
        var refused = cluster.Servers.Single(server => server.Replica.Raft.Id == old);
        Assert.Null(refused.StateMachine.Read("k"));
        Assert.Contains($"upgrade {old} to 0.13.0 first", refused.Node.Links.RefusalOf(leader.Replica.Raft.Id));
        Assert.Contains("older than RaftKv 0.13.0; upgrade it", leader.Node.Links.RefusalOf(old));
        Assert.Contains($"upgrade {old} to 0.13.0 first", Assert.Single(leader.Node.RefusedServers.Latest).Reason);
        Assert.Contains(cluster.AddressOf(old.Value), await ProblemAsync(cluster));

        await RestartAsync(cluster, old, ProtocolVersions.Supported);
        await cluster.SettleAsync();
        await rig.SleepAsync(LabCluster.ElectionTimeout * 3);
        Assert.Null(await ProblemAsync(cluster));
    });

    [Fact]
    public void An_outdated_client_learns_the_remedy_and_fails_the_status_for_five_minutes() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1);
        await cluster.StartAsync();

        for (var attempt = 0; attempt < 3; attempt++)
            Assert.Contains("update the packages", await RefusalAsync(rig, cluster, cluster.Leader.Node.AsClient));

        Assert.Contains($"has refused a client at {rig.Host.Name} ", Assert.Single(FaultsOf(cluster.Leader)));
        Assert.Empty(cluster.Leader.Node.Health.Faults);
        await rig.SleepAsync(TimeSpan.FromMinutes(4));
        Assert.NotNull(await ProblemAsync(cluster));
        await rig.SleepAsync(TimeSpan.FromMinutes(2));
        Assert.Null(await ProblemAsync(cluster));
    });

    [Fact]
    public void An_outdated_client_of_another_cluster_does_not_fail_the_status() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1);
        await cluster.StartAsync();

        await RefusalAsync(rig, cluster, new RpcIdentity("another", NodeId.None));

        Assert.Empty(FaultsOf(cluster.Leader));
    });

    [Fact]
    public void A_founder_that_has_never_started_delays_no_call_of_etcd() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3) { Etcd = EtcdLimits.Default };
        await cluster.StartAsync(1);
        await cluster.StartAsync(2);
        await rig.SleepAsync(LabCluster.ElectionTimeout * 5);
        var member = cluster.EtcdOf(cluster.Follower);
        var put = new PutRequest { Key = EtcdCalls.Bytes("\0a") };

        var revision = (await member.AskAsync<PutResponse>(put)).Header.Revision;
        var lease = await member.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { ID = -5, TTL = 600 });
        var past = new RangeRequest { Key = put.Key, Revision = revision };
        var both = await member.AskAsync<TxnResponse>(
            new TxnRequest { Success = { new RequestOp { RequestRange = past }, new RequestOp { RequestPut = put } } });

        Assert.Equal(-5, lease.ID);
        Assert.Equal(revision, Assert.Single(both.Responses[0].ResponseRange.Kvs).ModRevision);
        Assert.Equal(RecordedFormat.Newest, cluster.Leader.StateMachine.State.Format.Protocol);
    });

    private static IReadOnlyList<string> FaultsOf(KvServer server) =>
        AdministrationService.StatusOf(server.Node, server.Replica).Faults;

    private static async Task RestartAsync(LabCluster cluster, NodeId member, ProtocolVersions versions)
    {
        cluster.Configure = options => options with { Versions = versions };
        await cluster.StopAsync(member.Value);
        await cluster.StartAsync(member.Value);
    }

    private static async Task<string?> RefusalAsync(Rig rig, LabCluster cluster, RpcIdentity client)
    {
        var self = client with { Versions = _outdated };
        using var channel = new RpcChannel(rig.Platform, self, cluster.AddressOf(1), NodeId.None, new());
        var result = await channel.CallAsync(LabCluster.Command(KvRequest.Get("k")), Rig.Moment, default);
        Assert.Equal(RpcOutcome.Refused, result.Outcome);
        return result.Reason;
    }

    private static async Task<string?> ProblemAsync(LabCluster cluster)
    {
        await using var clerk = cluster.NewClerk();
        var status = new StoreStatus();
        await status.AskAsync(clerk, default);
        return status.Problem();
    }
}
