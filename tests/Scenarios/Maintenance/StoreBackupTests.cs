using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Where a backup comes from, which older ones it replaces, and which cluster it founds.</summary>
public sealed class StoreBackupTests
{
    [Fact]
    public void A_backup_has_the_state_of_a_follower_and_leaves_no_other_file() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3);
        await cluster.StartAsync();
        await using var clerk = cluster.NewClerk();
        await clerk.PutAsync("k", "v");
        var disk = rig.NewDisk();
        using (var leftover = await disk.OpenAsync("backup" + TemporaryFiles.Suffix))
            leftover.SetLength(5000);

        var saved = Assert.Single(await StoreBackup.SaveAsync(clerk, disk, "backup"));

        var source = Assert.Single(cluster.Servers, server => server.Node.LastBackupSeconds > 0);
        Assert.NotSame(cluster.Leader, source);
        Assert.Equal(source.Node.Options.Address, saved.Server);
        var store = source.StateMachine;
        var members = source.Replica.Raft.Configuration;
        var part = Assert.Single(await StoreBackup.VerifyAsync(disk, "backup"));
        var size = part.Size with { QuotaBytes = store.MemoryBytes };
        Assert.Equal(new(0, saved.Snapshot, saved.Bytes, members, 1, store.Revision, store.StateHash, size), part);
        Assert.Equal(["backup"], await disk.ListAsync());
        Assert.Equal(0, disk.OpenFiles);
    });

    [Fact]
    public void Different_restores_found_different_clusters() => Rig.Run(async rig =>
    {
        using var content = await rig.NewDisk().OpenAsync("file");
        var founders = new LabCluster(rig, 3).Founders;
        var header = new SnapshotHeader(GroupId.First, new(new(1), new(1)), 10, 64, LogIndex.Zero, 0);

        Assert.Distinct(
        [
            ClusterBackup.FoundingOf(founders, Files(header), 0),
            ClusterBackup.FoundingOf(founders, Files(header), 1),
            ClusterBackup.FoundingOf(founders, Files(header), 0, isEdited: true),
            ClusterBackup.FoundingOf(founders, Files(header, header), 0),
            ClusterBackup.FoundingOf(founders, Files(header with { Id = new(new(2), new(1)) }), 0),
            ClusterBackup.FoundingOf(founders, Files(header with { Id = new(new(1), new(2)) }), 0),
            ClusterBackup.FoundingOf(founders, Files(header with { ContentChecksum = 1 }), 0),
            ClusterBackup.FoundingOf(Configuration.Empty, Files(header), 0),
        ]);

        SnapshotFile[] Files(params SnapshotHeader[] headers) =>
            Array.ConvertAll(headers, each => new SnapshotFile(content, "file", each));
    });

    [Theory]
    [InlineData("a", 0, 1)]
    [InlineData("a/b", 1, 2)]
    [InlineData("a\n", 0, 3)]
    public void Only_old_backups_of_the_same_store_are_deleted(string name, int shard, int keep) => Rig.Run(async rig =>
    {
        var disk = rig.NewDisk();
        var own = new BackupNames(name, shard);
        var time = DateTime.UnixEpoch;
        var names = Enumerable.Range(0, 3).Select(days => own.At(time.AddDays(days))).ToList();
        string[] foreign = [new BackupNames("b", 0).At(time), new BackupNames("a", 2).At(time), "a-x.backup"];
        foreach (var each in names.Concat(foreign))
            await WriteBackupAsync(disk, each, new ClusterLife(1, 1));

        Assert.Empty(await own.DeleteOldAsync(disk, names[^1], keep));

        Assert.DoesNotMatch("[/\n]", names[0]);
        Assert.Equal(foreign.Concat(names.TakeLast(keep)).Order(), (await disk.ListAsync()).Order());
    });

    [Fact]
    public void Backups_of_other_clusters_and_lives_stay_and_unknown_ones_are_named() => Rig.Run(async rig =>
    {
        var disk = rig.NewDisk();
        var own = new BackupNames("a", 0);
        var names = Enumerable.Range(0, 6).Select(days => own.At(DateTime.UnixEpoch.AddDays(days))).ToList();
        ClusterLife[] lives = [new(2, 1), new(1, 2), new(1, 0), new(1, 1), new(1, 1)];
        (await disk.OpenAsync(names[0])).Dispose();
        foreach (var (name, life) in names.Skip(1).Zip(lives))
            await WriteBackupAsync(disk, name, life);

        var unknown = await own.DeleteOldAsync(disk, names[5], keep: 1);

        Assert.Equal([names[0], names[3]], unknown);
        Assert.Equal(names.Except([names[4]]), await disk.ListAsync());
    });

    [Fact]
    public void Empty_backups_of_a_second_founding_do_not_push_out_the_last_good_one() => OperatorLab.Run(lab =>
    {
        var nodes = lab.Found(3);
        var names = new BackupNames(OperatorLab.Cluster, 0);
        var days = 0;
        var good = Save();
        OperatorLab.Stop(nodes);
        foreach (var node in nodes)
        {
            node.Directory = "empty";
            OperatorLab.Init(node, OperatorLab.MembersOf(nodes));
        }

        OperatorLab.Serve(nodes);
        Save();
        var newest = Save();

        lab.Ask(nodes, async _ => Assert.Equal([good, newest], await lab.Backups.ListAsync()));

        string Save()
        {
            var name = names.At(DateTime.UnixEpoch.AddDays(++days));
            lab.Ask(nodes, async clerk =>
            {
                await StoreBackup.SaveAsync(clerk, lab.Backups, name);
                Assert.Empty(await names.DeleteOldAsync(lab.Backups, name, keep: 1));
            });
            return name;
        }
    });

    private static async Task WriteBackupAsync(IDisk disk, string name, ClusterLife life)
    {
        var writer = await SnapshotWriter.CreateAsync(disk, "new", GroupId.First, new(new(1), new(1)), chunkBytes: 64);
        await writer.EndContentAsync();
        await writer.SealAsync(life.Origin);
        (await writer.CompleteAsync(name)).Dispose();
    }
}
