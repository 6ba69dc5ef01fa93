using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>
/// A node without TLS and without the etcd API gives etcd's limits only to the API of another member.
/// </summary>
public sealed class EtcdLimitClaimTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_flag_in_a_request_is_not_enough(bool isEtcdApi) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1);
        await cluster.StartAsync();
        var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [cluster.AddressOf(1)] };
        await using var clerk = new Clerk(rig.Platform, options with { IsEtcdApi = isEtcdApi });
        await clerk.PutAsync("ready", "");
        var longKey = KvRequest.Put(new string('k', 2000), default) with { IsOfEtcd = true };

        var failure = await Record.ExceptionAsync(async () => await clerk.ExecuteAsync(longKey));

        Assert.Equal(isEtcdApi, failure is null);
        Assert.Equal(isEtcdApi, cluster.Leader.StateMachine.Read(longKey.Key) is not null);
    });
}
