using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sharding;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>Stale reads in a sharded store.</summary>
public sealed class StaleClerkTests
{
    private static readonly ReadOptions _stale = new() { Consistency = ReadConsistency.Stale };

    [Fact]
    public void A_stale_scan_of_all_shards_says_that_it_is_stale() => ShardLab.Run(1, lab =>
    {
        var result = default(KvResult);
        var scan = lab.User.Begin(async () => result = await lab.User.Clerk.ReadAsync(KvRequest.Scan(new()), _stale));

        lab.Await("the scan", () => scan.IsDone);

        Assert.True(result.IsStale);
    });

    /// <summary>This Clerk reads from a node outside the controller, which has no map in its store.</summary>
    [Fact]
    public void The_administrator_reads_the_current_map_whatever_its_clerk_reads() => ShardLab.Run(2, lab =>
    {
        ShardMap? map = null;
        var read = lab.User.Begin(async () =>
        {
            await using var clerk = new Clerk(lab.User.Host.Platform!, new ClerkOptions
            {
                Endpoints = ["n1", "n2", "n3"],
                ClusterId = SimCluster.ClusterId,
                Reads = _stale with { Servers = ["n4"] },
            });
            await using var administrator = new ShardAdministrator(clerk);
            map = await administrator.ReadAsync();
        });

        lab.Await("the map", () => read.IsDone);

        Assert.Equal(ShardLab.Shards, map!.Shards.Count);
    });
}
