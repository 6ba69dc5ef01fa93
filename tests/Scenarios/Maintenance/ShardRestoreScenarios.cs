using RaftKv.Client;
using RaftKv.Maintenance;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Stores with shards that come back on more nodes than a shard has copies.</summary>
public sealed class ShardRestoreScenarios
{
    private const long Bump = StoreBackup.UsualRevisionBump;
    private const int Shards = 4;

    [Fact]
    public void Each_node_gets_only_its_share_and_keeps_it() => Run(lab =>
    {
        var nodes = SaveAndReplace(lab, newNodes: 6);

        lab.Restore(nodes);

        lab.CheckAll(nodes, "saved");
        lab.Sleep(5_000);
        Assert.All(nodes, node => Assert.Equal(2, node.Shards!.Shards.Count()));
        nodes[0].Stop();
        Assert.True(lab.PutAll(nodes, "new") > Bump);
    });

    [Fact]
    public void No_shard_takes_a_write_before_the_new_cluster_has_its_incarnation() => Run(lab =>
    {
        var nodes = SaveAndReplace(lab, newNodes: 3);
        foreach (var node in nodes)
            Restore(lab, node, nodes, copies: 1);
        nodes[0].Serve();
        var shard = nodes[0].Shards!.Shards.First().Group.Value;
        var key = Enumerable.Range(0, Keys).Select(n => $"key{n}").First(one => ShardMap.ShardOf(one, Shards) == shard);

        Assert.Throws<ClerkUnavailableException>(() => lab.Ask(nodes, async clerk => await clerk.PutAsync(key, "")));
    }, seeds: 1);

    [Fact]
    public void Other_copies_make_another_cluster_and_all_copies_that_of_an_older_release() => Run(lab =>
    {
        var nodes = SaveAndReplace(lab, newNodes: 3);
        foreach (var node in nodes)
            Restore(lab, node, nodes, copies: node.Id);
        ulong withoutMap = 0;
        nodes[0].Run(async _ =>
        {
            using var file = await BackupFile.OpenAsync(lab.Backups, "backup");
            withoutMap = ClusterBackup.FoundingOf(MembersOf(nodes), file.Parts.Select(part => part.Snapshot), Bump);
        });

        Serve(nodes);

        Assert.Distinct(nodes.Select(node => node.Server!.Node.Founding));
        Assert.Equal(withoutMap, nodes[2].Server!.Node.Founding);
    }, seeds: 1);

    [Fact]
    public void Survivors_give_a_backup_with_the_newest_copies_and_a_lost_shard_stays_ahead() => Run(lab =>
    {
        var nodes = SaveAndReplace(lab, newNodes: 3);
        lab.Restore(nodes);
        var lost = lab.Join(nodes, 4, Shards, 1);
        nodes[0].Stop();
        var last = lab.PutAll(nodes, "newest");
        var version = lost.Shards!.Map!.Version;
        Stop([.. nodes, lost]);

        lab.RecoverToBackup(nodes[0], nodes[1], nodes[2]);
        Machine[] restored = [.. Enumerable.Range(1, 4).Select(lab.NewMachine)];
        lab.Restore(restored);

        lab.CheckAll(restored, "newest", isLost: key => ShardMap.ShardOf(key, Shards) == 1);
        Assert.All(restored, node => Assert.Equal(3, node.Shards!.Shards.Count()));
        lab.Ask(restored, async clerk =>
        {
            for (var key = 0; key < Keys; key++)
                Assert.True(await clerk.PutAsync($"key{key}", "new") > last);
            Assert.True((await clerk.GetShardMapAsync())!.Version > version);
        });
    });

    [Fact]
    public void The_survivor_of_a_plain_store_gives_a_backup_and_stays_in_its_cluster() => Run(lab =>
    {
        var nodes = lab.Found(1);
        lab.PutAll(nodes, "saved");

        lab.RecoverToBackup(nodes[0]);

        Serve(nodes);
        Assert.True(lab.PutAll(nodes, "later") < Bump);
        lab.Restore(nodes);
        lab.CheckAll(nodes, "saved");
    }, seeds: 1);

    private static Machine[] SaveAndReplace(OperatorLab lab, int newNodes)
    {
        var old = lab.Found(3, Shards);
        lab.PutAll(old, "saved");
        lab.Save(old);
        Stop(old);
        return [.. Enumerable.Range(1, newNodes).Select(lab.NewMachine)];
    }

    private static void Restore(OperatorLab lab, Machine node, Machine[] all, int copies) => node.Run(async platform =>
    {
        var parts = await StoreBackup.VerifyAsync(lab.Backups, "backup");
        var placement = new RestorePlacement(parts, MembersOf(all), copies);
        await StoreBackup.RestoreAsync(
            lab.Backups, "backup", node.Options, MembersOf(all), platform.Disk, Bump, placement: placement);
    });
}
