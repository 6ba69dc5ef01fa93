using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Scenarios.Releases;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>
/// A node without TLS and without the etcd API gives etcd's limits only to the API of another member.
/// </summary>
public sealed class EtcdLimitClaimTests
{
    private const string Address = "node:1";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_flag_in_a_request_is_not_enough(bool isEtcdApi) => new SimWorld(1).RunOn("node", async platform =>
    {
        var self = new Member(new NodeId(1), Address, MemberRole.Voter);
        var options = new KvServerOptions
        {
            ClusterId = "raftkv",
            Address = Address,
            Replica = new ReplicaOptions
            {
                Raft = new RaftOptions { Id = self.Id },
                FirstStart = FirstStart.Founds(new Configuration([self])),
            },
        };
        var node = await StoreNode.StartAsync(new(options, "data", fault => Assert.Fail($"{fault}")), platform);
        await using var clerk = new Clerk(
            platform, new ClerkOptions { ClusterId = "raftkv", Endpoints = [Address], IsEtcdApi = isEtcdApi });
        await clerk.PutAsync("ready", "");
        var longKey = KvRequest.Put(new string('k', 2000), default) with { IsOfEtcd = true };

        var failure = await Record.ExceptionAsync(async () => await clerk.ExecuteAsync(longKey));

        Assert.Equal(isEtcdApi, failure is null);
        Assert.Equal(isEtcdApi, node.Server.StateMachine.Read(longKey.Key) is not null);
    });
}
