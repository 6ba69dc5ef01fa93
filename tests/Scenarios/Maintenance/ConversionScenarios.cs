using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>A store without shards becomes one with shards.</summary>
public sealed class ConversionScenarios
{
    private const int Shards = 4;

    [Fact]
    public void Keys_keep_their_revisions_and_leased_ones_end_after_their_remaining_time() => Run(lab =>
    {
        var old = lab.Found(3);
        var last = lab.PutAll(old, "saved");
        lab.Ask(old, async clerk =>
        {
            var lease = await clerk.GrantLeaseAsync(TimeSpan.FromSeconds(30));
            await Task.Delay(TimeSpan.FromSeconds(15), clerk.Time);
            for (var key = 0; key < Keys; key++)
                await clerk.ExecuteAsync(KvRequest.Put($"leased{key}", default) with { Lease = lease.Id });
        });
        lab.Save(old);
        Stop(old);

        old[0].Run(_ => ConvertAsync(lab.Backups));
        Machine[] nodes = [.. Enumerable.Range(1, 4).Select(lab.NewMachine)];
        lab.Restore(nodes, bump: 0);

        Assert.All(nodes, node => Assert.Equal(3, node.Shards!.Shards.Count()));
        lab.Ask(nodes, async clerk =>
        {
            await Task.Delay(TimeSpan.FromSeconds(13), clerk.Time);
            Assert.Equal(Keys, (await clerk.ScanAsync("leased")).Items.Count);
            await Task.Delay(TimeSpan.FromSeconds(12), clerk.Time);
            Assert.Empty((await clerk.ScanAsync("leased")).Items);
            Assert.Equal(last, (await clerk.ScanAsync($"key{Keys - 1}")).Items[0].ModRevision);
            for (var key = 0; key < Keys; key++)
                Assert.True(await clerk.PutAsync($"new{key}", "") > last + Keys);
        });
        lab.CheckAll(nodes, "saved");
    }, seeds: 1);

    [Theory]
    [InlineData(2)]
    [InlineData(7)]
    [InlineData(-3)]
    public void A_lease_gets_a_new_id_in_each_shard_with_the_bit_that_the_cache_reads(long id) => Rig.Run(async rig =>
    {
        var disk = await SaveAsync(rig, id, [.. Enumerable.Range(0, Keys).Select(key => (KvKey)$"key{key}")]);

        await ConvertAsync(disk);

        var ids = new List<long>();
        await StoreBackup.VerifyAsync(disk, "backup", store => ids.Add(Assert.Single(store.State.Leases.All).Id));
        Assert.Equal([1, 2, 3, 4], ids.Select(each => ShardLeases.ShardOf(each, Shards)));
        Assert.All(ids, each => Assert.True(each > 0 && each != id && (each & 1) == (id & 1)));
        await Fails.WithAsync<IOException>("4 shards already", () => ConvertAsync(disk));
    });

    [Fact]
    public void A_held_lock_is_refused_or_tells_its_whole_time() => Rig.Run(async rig =>
    {
        var disk = await SaveAsync(rig, lease: 0x1f, "jobs/nightly/1f");

        await Fails.WithAsync<IOException>("jobs/nightly/1f", () => ConvertAsync(disk));

        using var forced = await StoreConversion.OpenAsync(disk, "backup", new KvOptions(), ignoresLocks: true);
        Assert.Equal(TimeSpan.FromSeconds(9), forced.LongestLock);
    });

    [Fact]
    public void Users_are_refused_or_dropped() => Rig.Run(async rig =>
    {
        var disk = await SaveAsync(rig, lease: 1, UserRules.Key, "key");

        await Fails.WithAsync<IOException>("--drop-users", () => ConvertAsync(disk));

        await ConvertAsync(disk, dropsUsers: true);
        Assert.Equal(1, (await StoreBackup.VerifyAsync(disk, "backup")).Sum(part => part.Keys));
    });

    private static async Task ConvertAsync(IDisk disk, bool dropsUsers = false)
    {
        using var conversion = await StoreConversion.OpenAsync(disk, "backup", new KvOptions(), dropsUsers);
        await conversion.WriteAsync(disk, "backup", Shards);
    }

    /// <summary>Makes a backup whose keys have one lease of 9 seconds, which is overdue.</summary>
    private static async Task<IDisk> SaveAsync(Rig rig, long lease, params KvKey[] keys)
    {
        var store = new KvStateMachine(new KvOptions());
        var loader = new KvRevisionLoader(store.State, oldestRevision: 5);
        loader.AddLease(lease, ttlMs: 9_000, remainingMs: 2_000);
        foreach (var key in keys)
            loader.Add(new KvItem(key, default) { CreateRevision = 2, ModRevision = 2, Version = 1, Lease = lease });
        store.State.Sessions.Advance(timeMs: 3_000, isOfVersion3: false);
        var disk = rig.NewDisk();
        var members = new LabCluster(rig, 1).Founders;
        await BackupWriter.WriteGroupAsync(disk, "backup", GroupId.First, new(new(9), new(1)), members, store);
        return disk;
    }
}
