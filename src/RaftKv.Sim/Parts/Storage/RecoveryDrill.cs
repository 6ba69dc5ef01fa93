using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Recovers a store from directories with any mix of copies, and interrupts the work. The new cluster must have the
/// newest copy of each shard, and use no index, term, id or revision again.
/// </summary>
internal sealed class RecoveryDrill(Rig rig)
{
    private const ulong Founding = 7;
    private const ulong Life = 8;

    private readonly LabCluster _lab = new(rig, 3);
    private readonly List<Copy> _copies = [];
    private readonly int _shards = rig.Any(0, 1, 2, 2);
    private readonly long _bump = rig.Any(0, 100, 100);

    private IEnumerable<int> Groups => Enumerable.Range(0, _shards + 1);

    public async Task RunAsync()
    {
        var disks = new List<LabDisk>();
        for (var node = 1; node <= 2; node++)
            disks.Add(await CreateAsync(node, Founding, node == 1 ? Life : rig.Any(0UL, Life)));
        var own = disks[0];
        await RefuseStrangerAsync(own);

        var before = await ReadAsync(own, group: 0);
        if (!await own.SurvivesAsync(100, () => RecoverAsync(disks)) && await ReadAsync(own, group: 0) == before)
            await RecoverAsync(disks);
        own.Restart(losesPower: true);
        foreach (var group in Groups)
            Check(await ReadAsync(own, group));
    }

    private static StorageIdentity Owner(int node) => new(SimCluster.ClusterId, new NodeId(node));

    private async Task<LabDisk> CreateAsync(int node, ulong founding, ulong life)
    {
        var disk = new LabDisk(rig);
        var copies = Groups.Where(group => group < 2 || rig.OneIn(2)).Select(group => new Copy(
            node, group, new SnapshotId(new(1 + rig.Below(3)), new(1 + rig.Below(3))), new NodeId(3 + rig.Below(3)),
            Revision: 2 + rig.Below(20))).ToList();
        Task CreateOnceAsync() => NewStorage.CreateAsync(
            disk.Disk, _lab.OptionsOf(node).Storage, Owner(node), _shards,
            storage => FillAsync(storage, copies, founding));

        if (!await disk.SurvivesAsync(60, CreateOnceAsync) && !NewStorage.HasData(disk.Files.Names))
        {
            await rig.RefusesAsync<MissingStorageException>("data", () => ReadAsync(disk, 0, node));
            await CreateOnceAsync();
        }

        await rig.RefusesAsync<IOException>("keeps it", CreateOnceAsync);
        rig.Equal("the stored number of shards", await LayoutFile.ReadAsync(disk.Disk), _shards);
        await new LifeFile(founding, life, default).WriteAsync(disk.Disk);
        _copies.AddRange(node < 3 ? copies : []);
        return disk;
    }

    private async Task FillAsync(NodeStorage storage, List<Copy> copies, ulong founding)
    {
        var map = new ShardMap(0, [new(1, "n1")], [.. Enumerable.Repeat<int[]>([1], _shards)]);
        foreach (var copy in copies)
        {
            var store = new KvStateMachine(new KvOptions());
            var loader = new KvRevisionLoader(store.State, copy.Revision);
            if (IsController(copy.Group))
                loader.AddUnchanged(ShardMap.Key, (map with { Version = copy.Revision }).Encode());
            else
                loader.AddUnchanged("node", new byte[copy.Node]);
            var (group, _) = await storage.OpenGroupAsync(new GroupId(copy.Group), FirstStart.Joins);
            var members = new Configuration(_lab.Founders.Members, copy.HighestId, founding);
            await StoredState.ReplaceAsync(group, copy.Last, members, store.Cut());
        }

        await storage.FlushAsync();
    }

    private async Task RefuseStrangerAsync(LabDisk own)
    {
        var hasOtherLife = rig.OneIn(2);
        var stranger = await CreateAsync(3, hasOtherLife ? Founding : Founding + 1, Life + 1);
        await rig.RefusesAsync<IOException>(
            hasOtherLife ? "another life" : "another cluster", () => RecoverAsync([own, stranger]));
        await rig.RefusesAsync<IOException>("no data", () => RecoverAsync([own, new LabDisk(rig)]));
        await rig.RefusesAsync<ForeignStorageException>(
            "n3", () => StoreRecovery.OpenAsync(_lab.OptionsOf(1), _shards, stranger.Disk));
        await RefuseBlankAsync();
        rig.Equal("the open files after a refusal", own.Disk.OpenFiles + stranger.Disk.OpenFiles, 0);
    }

    /// <summary>A node that has never got an entry would become an empty cluster.</summary>
    private async Task RefuseBlankAsync()
    {
        var disk = new LabDisk(rig).Disk;
        var options = _lab.OptionsOf(1);
        (await Persister.OpenAsync(disk, options.Storage, Owner(1), FirstStart.Joins)).Persister.Dispose();
        await rig.RefusesAsync<IOException>("never a cluster member", async () =>
        {
            using var recovery = await StoreRecovery.OpenAsync(options, 0, disk);
            await recovery.CompleteAsync(rig.Platform.Entropy);
        });
    }

    private async Task RecoverAsync(List<LabDisk> disks)
    {
        using var recovery = await StoreRecovery.OpenAsync(_lab.OptionsOf(1), rig.Any(0, _shards), disks[0].Disk);
        await recovery.AddSurvivorAsync(disks[1].Disk);
        var kept = Groups.Where(group => !IsController(group)).ToList();
        rig.Same("the missing shards", recovery.MissingShards, kept.Where(group => Newest(group) is null));
        rig.Same(
            "the nodes with the newest copies", recovery.Copies.Select(copy => copy.Node.Value),
            kept.Select(Newest).OfType<Copy>().Select(copy => copy.Node));
        rig.Equal("the highest id", recovery.HighestId, Newest(0)!.HighestId);
        await rig.RefusesAsync<ArgumentOutOfRangeException>(
            "revisionBump", () => recovery.CompleteAsync(rig.Platform.Entropy, rig.Any(-1, long.MaxValue)));
        await recovery.CompleteAsync(rig.Platform.Entropy, _bump);
        foreach (var group in Groups)
            rig.Equal("the number of snapshots", disks[0].Files.WholeSnapshotsOf(new GroupId(group)), 1);
    }

    private bool IsController(int group) => group == 0 && _shards > 0;

    private Copy? Newest(int group) =>
        _copies.Where(copy => copy.Group == group).MaxBy(copy => (copy.Last.Term, copy.Last.Index));

    private async Task<Copy> ReadAsync(LabDisk disk, int group, int node = 1)
    {
        var options = _lab.OptionsOf(node).Storage;
        var stored = await Persister.OpenAsync(disk.Disk, options, Owner(node), FirstStart.Refused, new GroupId(group));
        using var persister = stored.Persister;
        var store = new KvStateMachine(new KvOptions());
        await StoredState.ReplayAsync(stored, store);
        var members = (await StoredMembers.ReadAsync(stored, null)).Configuration;
        return new Copy(
            store.Read("node")?.Length ?? 0, group, stored.State.Snapshot, members.HighestId, store.Revision);
    }

    private void Check(Copy found)
    {
        var newest = Newest(found.Group);
        var all = _copies.FindAll(copy => copy.Group == found.Group);
        foreach (var old in all.Where(copy => copy.Node == 1 || copy == newest))
            rig.Require(found.Last.Index > old.Last.Index && found.Last.Term > old.Last.Term, $"{found} follows {old}");
        rig.Equal("the highest id", found.HighestId, newest?.HighestId ?? new NodeId(1));

        // An empty store has revision 1. A lost shard may have been as far as the other one.
        var (node, revision) = newest switch
        {
            _ when IsController(found.Group) => (0, 1 + all.Max(copy => copy.Revision)),
            null => (0, _bump > 0 ? 1 + Newest(1)!.Revision : 0),
            _ => (newest.Node, newest.Revision),
        };
        rig.Equal("a recovered group", found, found with { Node = node, Revision = revision + _bump });
    }

    /// <summary>The data of a group. Its only key names the node that had it; 0: it has none.</summary>
    private sealed record Copy(int Node, int Group, SnapshotId Last, NodeId HighestId, long Revision);
}
