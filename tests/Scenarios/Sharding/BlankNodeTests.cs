using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Sharding;
using RaftKv.Sim.Cluster;
using RaftKv.Startup;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Sharding;

public sealed class BlankNodeTests
{
    [Fact]
    public void The_map_of_a_node_without_data_leads_no_Clerk_into_another_cluster() => Run(async (rig, lab, founder) =>
    {
        await founder.StopAsync();
        await StartAsync(rig, lab, id: 1, FoundingWithHighestId(lab, 7));
        await using var clerk = NewClerk(rig, lab);

        var failure = await Record.ExceptionAsync(() => clerk.PutAsync("k", "v").AsTask());

        Assert.IsType<ClerkException>(failure, exactMatch: false);
    });

    [Fact]
    public void A_Clerk_follows_a_node_without_data_to_the_next_cluster_of_its_members() => Run(
        async (rig, lab, founder) =>
        {
            await using var clerk = NewClerk(rig, lab);
            await clerk.PutAsync("k", "old");
            await founder.StopAsync();
            await StartAsync(rig, lab, id: 1, FoundingWithHighestId(lab, 7));
            await rig.SleepAsync(LabCluster.ElectionTimeout * 2);
            // The map of a restored cluster has a higher version, too.
            await using var direct = NewClerk(rig, lab, node: 1);
            await using var administrator = new ShardAdministrator(direct);
            await administrator.MoveAsync(1, [1]);
            await rig.SleepAsync(LabCluster.ElectionTimeout * 3);

            // The first refusal makes the Clerk ask for the map again.
            await Record.ExceptionAsync(() => clerk.GetAsync("k").AsTask());
            await rig.SleepAsync(Rig.Moment);

            Assert.Null(await clerk.GetAsync("k"));
        });

    /// <summary>Runs a test beside a founder, and a second node that has read the map and has no data.</summary>
    private static void Run(Func<Rig, LabCluster, StoreNode, Task> test)
    {
        Rig.Run(async rig =>
        {
            var lab = new LabCluster(rig, 1);
            var founder = await StartAsync(rig, lab, id: 1, FirstStart.Founds(lab.Founders));
            var blank = await StartAsync(rig, lab, id: 2, FirstStart.Joins);
            await rig.UntilAsync(() => blank.Shards!.Map is not null, LabCluster.ElectionTimeout * 5);
            await test(rig, lab, founder);
        });
    }

    private static FirstStart FoundingWithHighestId(LabCluster lab, int id) =>
        FirstStart.Founds(new Configuration(lab.Founders.Members, new NodeId(id)));

    private static Clerk NewClerk(Rig rig, LabCluster lab, int node = 2) => new(rig.Platform, new ClerkOptions
    {
        ClusterId = SimCluster.ClusterId,
        Endpoints = [lab.AddressOf(node)],
        OperationTimeout = TimeSpan.FromSeconds(5),
    });

    private static Task<StoreNode> StartAsync(Rig rig, LabCluster lab, int id, FirstStart start)
    {
        var server = lab.OptionsOf(id);
        server = server with { Replica = server.Replica with { FirstStart = start } };
        var options = new StoreNodeOptions(server, "data", fault => Assert.Fail($"{fault}"))
        {
            Shards = 1,
            Members = lab.Founders.Members,
        };
        return StoreNode.StartAsync(options, rig.Platform with { Disk = rig.NewDisk() });
    }
}
