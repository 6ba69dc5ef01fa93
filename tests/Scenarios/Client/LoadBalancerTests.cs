using RaftKv.Client;
using RaftKv.Rigs;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Client;

/// <summary>A Clerk that reaches only a load balancer, and none of the addresses that the servers name.</summary>
public sealed class LoadBalancerTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(50)]
    public void The_Clerk_dials_again_until_it_meets_the_leader(int callers) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3);
        await cluster.StartAsync();
        var leaderLast = cluster.Servers.OrderBy(server => server == cluster.Leader)
            .Select(server => cluster.AddressOf(server.Replica.Raft.Id.Value));
        var clerk = new Clerk(
            rig.Platform with { Network = new BalancedNetwork(rig.Platform.Network, [.. leaderLast]) },
            new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [BalancedNetwork.Address] });

        await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => clerk.GetAsync("k").AsTask()));
        await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => clerk.AppendAsync("k", "x").AsTask()));

        Assert.Equal(new string('x', callers), await clerk.GetStringAsync("k"));
        await cluster.EndAsync(clerk);
    });

    /// <summary>A slow connection has a second attempt beside it, which takes the balancer's next server.</summary>
    [Fact]
    public void Slow_connections_do_not_always_pass_over_the_leader() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2);
        await cluster.StartAsync();
        var leaderLast = cluster.Servers.OrderBy(server => server == cluster.Leader)
            .Select(server => cluster.AddressOf(server.Replica.Raft.Id.Value));
        rig.World.Network.ConnectDelay = Rig.Ms(1_900);
        await using var clerk = new Clerk(
            rig.Platform with { Network = new BalancedNetwork(rig.Platform.Network, [.. leaderLast]) },
            new ClerkOptions
            {
                ClusterId = SimCluster.ClusterId,
                Endpoints = [BalancedNetwork.Address],
                MaxBackoff = Rig.Ms(100),
                OperationTimeout = TimeSpan.FromMinutes(1),
            });

        await clerk.PutAsync("k", "v");

        Assert.Equal(1, cluster.Leader.StateMachine.KeyCount);
    });
}
