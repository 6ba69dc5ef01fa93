using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Nodes whose option for shards contradicts their data. Earlier releases have left no layout file.</summary>
public sealed class LayoutScenarios
{
    [Theory]
    [InlineData(0, true)]
    [InlineData(0, false)]
    [InlineData(7, true)]
    [InlineData(7, false)]
    public void A_founder_keeps_its_shards_whatever_the_option_says(int wanted, bool hasFile) => Run(lab =>
    {
        var nodes = lab.Found(1, shards: 3);
        lab.PutAll(nodes, "kept");
        if (!hasFile)
            DeleteLayout(nodes[0]);
        nodes[0].Serve(wanted);
        lab.CheckAll(nodes, "kept");
        Assert.Equal(3, LayoutOf(nodes[0]));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_store_without_shards_refuses_the_option(bool hasFile) => Run(lab =>
    {
        var nodes = lab.Found(1);
        lab.PutAll(nodes, "kept");
        if (!hasFile)
            DeleteLayout(nodes[0]);
        Assert.Contains("has no shards", Assert.Throws<ForeignStorageException>(() => nodes[0].Serve(3)).Message);
        nodes[0].Serve();
        lab.CheckAll(nodes, "kept");
        Assert.Equal(0, LayoutOf(nodes[0]));
    });

    [Fact]
    public void Nodes_of_an_earlier_release_are_recognised_after_their_shards_have_moved() => Run(lab =>
    {
        var nodes = lab.Found(1, shards: 2);
        var joined = lab.Join(nodes, 2, shards: 2, 1, 2);
        lab.PutAll(nodes, "kept");
        Assert.Empty(nodes[0].Shards!.Shards);
        DeleteLayout(nodes[0]);
        DeleteLayout(joined);

        nodes[0].Serve();
        Assert.Contains("Set Shards", Assert.Throws<ForeignStorageException>(() => joined.Serve()).Message);
        joined.Serve(shards: 5, others: nodes);
        lab.CheckAll(nodes, "kept");
        lab.Sleep(2_000);
        Assert.Equal(2, LayoutOf(joined));
    });

    [Fact]
    public void A_store_that_an_earlier_release_has_always_served_without_its_shards_keeps_its_keys() => Run(lab =>
    {
        Machine[] nodes = [lab.NewMachine(1)];
        Init(nodes[0], MembersOf(nodes), shards: 3);
        nodes[0].Run(platform => LayoutFile.WriteAsync(platform.Disk, 0));
        nodes[0].Serve();
        lab.PutAll(nodes, "kept");
        DeleteLayout(nodes[0]);
        nodes[0].Serve();
        lab.CheckAll(nodes, "kept");
    });

    [Fact]
    public void A_sharded_store_does_not_add_a_node_that_was_started_without_shards() => Run(lab =>
    {
        var nodes = lab.Found(1, shards: 2);
        var blank = lab.NewMachine(2);
        blank.Serve(joins: true);
        MemberChange[] add = [new(MemberChangeKind.AddLearner, blank.Member.Id, blank.Address)];
        lab.Ask(nodes, async clerk => Assert.Contains(
            "without Shards",
            (await Assert.ThrowsAsync<KvRejectedException>(async () => await clerk.ChangeMembersAsync(add))).Message));

        // The node is still blank, so the option counts.
        blank.Serve(shards: 2, joins: true);
        lab.Ask(nodes, async clerk => await clerk.ChangeMembersAsync(add));
        Assert.Equal(2, LayoutOf(blank));
    });

    [Fact]
    public void A_damaged_layout_file_is_derived_again() => Run(lab =>
    {
        var nodes = lab.Found(1, shards: 4);
        lab.PutAll(nodes, "kept");
        nodes[0].Run(async platform =>
        {
            var bytes = await StorageInspection.ReadAsync(platform.Disk, LayoutFile.Name);
            bytes[16] ^= 4;
            using var file = await platform.Disk.OpenAsync(LayoutFile.Name);
            file.Write(0, bytes);
            await file.FlushAsync();
        });
        nodes[0].Serve();
        lab.CheckAll(nodes, "kept");
    });

    private static void DeleteLayout(Machine machine) => machine.Run(async platform =>
    {
        await platform.Disk.DeleteAsync(LayoutFile.Name);
        await platform.Disk.FlushDirectoryAsync();
    });

    private static int? LayoutOf(Machine machine)
    {
        int? shards = null;
        machine.Run(async platform => shards = await LayoutFile.ReadAsync(platform.Disk));
        return shards;
    }
}
