using FsCheck.Xunit;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Recovers a store from two directories with any mix of copies.</summary>
public sealed class RecoveryProperties
{
    private const ulong Founding = 7;

    [Property(EndSize = 5)]
    public void The_new_cluster_has_the_newest_copies_and_uses_no_index_term_id_or_revision_again(
        Copies first, Copies[] shards, byte bump) => Rig.Run(async rig =>
    {
        Copies[] groups = [first, .. shards];
        var own = await CreateAsync(rig, 1, [.. groups.Select(group => group.Own)]);
        var other = await CreateAsync(rig, 2, [.. groups.Select(group => group.Other)]);

        using (var recovery = await StoreRecovery.OpenAsync(OptionsOf(rig), shards.Length, own))
        {
            await recovery.AddSurvivorAsync(other);
            await recovery.CompleteAsync(rig.Platform.Entropy, bump);
        }

        foreach (var (group, copies) in groups.Index())
        {
            var newest = new[] { copies.Own, copies.Other }.MaxBy(copy => (copy.Last.Term, copy.Last.Index))!;
            var stored = await Persister.OpenAsync(
                own, OptionsOf(rig).Storage, Owner(1), FirstStart.Refused, new(group));
            using var persister = stored.Persister;
            var store = new KvStateMachine(new KvOptions());
            await StoredState.ReplayAsync(stored, store);
            var start = stored.State.Snapshot;
            Assert.All([copies.Own.Last, newest.Last], old => Assert.True(start.Index > old.Index));
            Assert.True(start.Term > newest.Last.Term);
            Assert.Equal(newest.HighestId, (await StoredMembers.ReadAsync(stored, null)).Configuration.HighestId);
            if (group == 0 && shards.Length > 0)
                Assert.True(store.Revision > Math.Max(copies.Own.Revision, copies.Other.Revision) + bump);
            else
                Assert.Equal((newest.Writes, newest.Revision + bump), (store.Read("k")?.Length, store.Revision));
        }
    });

    [Fact]
    public void A_directory_that_is_foreign_or_empty_is_no_survivor_and_is_closed() => Rig.Run(async rig =>
    {
        Copy[] copies = [new(0, 0, 0, 0)];
        var own = await CreateAsync(rig, 1, copies);
        var foreign = await CreateAsync(rig, 2, copies, Founding + 1);

        await Fails.WithAsync<ForeignStorageException>("n2", () => StoreRecovery.OpenAsync(OptionsOf(rig), 0, foreign));
        using (var recovery = await StoreRecovery.OpenAsync(OptionsOf(rig), 0, own))
        {
            await Fails.WithAsync<IOException>("another cluster", () => recovery.AddSurvivorAsync(foreign));
            await Fails.WithAsync<IOException>("no data", () => recovery.AddSurvivorAsync(rig.NewDisk()));
        }

        Assert.Equal(0, own.OpenFiles + foreign.OpenFiles);
    });

    [Theory]
    [InlineData(-1)]
    [InlineData(long.MaxValue)]
    public void An_impossible_bump_is_refused(long bump) => Rig.Run(async rig =>
    {
        var disk = await CreateAsync(rig, 1, [new(0, 0, 0, 0)]);
        using var recovery = await StoreRecovery.OpenAsync(OptionsOf(rig), 0, disk);

        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => recovery.CompleteAsync(rig.Platform.Entropy, bump));
    });

    private static KvServerOptions OptionsOf(Rig rig) => new LabCluster(rig, 3).OptionsOf(1);

    private static StorageIdentity Owner(int node) => new(SimCluster.ClusterId, new NodeId(node));

    /// <summary>Makes a directory with one copy for each group. The first of several is the controller.</summary>
    private static async Task<SimDisk> CreateAsync(Rig rig, int node, Copy[] copies, ulong founding = Founding)
    {
        var disk = rig.NewDisk();
        var shards = copies.Length - 1;
        var map = new ShardMap(0, [new(1, "n1")], [.. Enumerable.Repeat<int[]>([1], shards)]);
        await NewStorage.CreateAsync(disk, OptionsOf(rig).Storage, Owner(node), shards, async storage =>
        {
            foreach (var (number, copy) in copies.Index())
            {
                var store = new KvStateMachine(new KvOptions());
                var loader = new KvRevisionLoader(store.State, copy.Revision);
                if (number == 0 && shards > 0)
                    loader.AddUnchanged(ShardMap.Key, (map with { Version = copy.Revision }).Encode());
                else
                    loader.AddUnchanged("k", new byte[copy.Writes]);
                var (group, _) = await storage.OpenGroupAsync(new GroupId(number), FirstStart.Joins);
                var members = new Configuration(new LabCluster(rig, 3).Founders.Members, copy.HighestId, founding);
                await StoredState.ReplaceAsync(group, copy.Last, members, store.Cut());
            }

            await storage.FlushAsync();
        });
        return disk;
    }

    public sealed record Copies(Copy Own, Copy Other);

    public sealed record Copy(byte Index, byte Term, byte FormerMembers, byte Writes)
    {
        internal SnapshotId Last => new(new(1 + (Index % 3)), new(1 + (Term % 3)));

        internal NodeId HighestId => new(3 + FormerMembers);

        internal long Revision => 2 + Writes;
    }
}
