using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;

namespace RaftKv.Sim.Procedures;

/// <summary><c>snapshot restore</c>, of any backup, on any machines.</summary>
internal sealed class RestoreProcedures(Site site, BackupProcedures backups)
{
    public const string Source = "backups";
    public const string Name = "backup";
    private const long Bump = StoreBackup.UsualRevisionBump;

    private bool _hasKeptRevision;
    private long _largestBump;

    /// <summary>Such a store fits only on as many machines as it had.</summary>
    private bool IsGrown => site.Configuration.Operator!.Grows;

    public bool Restore()
    {
        backups.Finish();
        if (backups.Saved.Count == 0)
        {
            backups.Insist();
            site.World.Sleep(site.ElectionTimeout);
        }

        var etcd = site.Clients as EtcdWorkload;
        if (etcd is not null && Succession.EndHistory(etcd, backups) is null)
            return false;
        var backup = site.Pick(backups.Saved);
        var nodes = DrawMachines(backup);
        var bump = DrawBump(backup);
        site.Say($"stops the cluster, and restores backup {backups.Saved.IndexOf(backup) + 1} on "
            + $"{string.Join(", ", nodes.Select(node => node.Address))} with bump {(object?)bump ?? "by the clock"}");
        var mapVersion = Succession.StopAll(site, backups);
        etcd?.BeginHistory(backup.History!, ReplayedLog.UpTo(backup.Parts[0].Step, site.Sizes), bump);
        RestoreOn(nodes, backup, bump, mapVersion, lost: []);
        return true;
    }

    /// <summary>Draws the machines of the new cluster. A store with shards often gets as many as it had.</summary>
    public Machine[] DrawMachines(Backup backup)
    {
        var former = backup.Parts.SelectMany(each => each.Part.Members.Voters).DistinctBy(ReplicaId.NodeOf).Count();
        int[] counts = backup.Shards == 0 ? [1, 2, 3, 3, 3, 3] : [1, 2, 3, 4, former, site.Machines.Count];
        return site.Pick(site.Machines, IsGrown ? former : site.Pick(counts));
    }

    /// <summary>Replaces the cluster, which has stopped.</summary>
    /// <param name="nodes">The machines of the new cluster.</param>
    /// <param name="backup">The backup.</param>
    /// <param name="bump">How far the revision moves ahead; null: the first leader moves it.</param>
    /// <param name="mapVersion">The newest version of the map that an old node has known.</param>
    /// <param name="lost">The shards that a recovery has left empty.</param>
    public void RestoreOn(Machine[] nodes, Backup backup, long? bump, long mapVersion, IReadOnlyList<int> lost)
    {
        var isSameStore = bump != 0 && backup.Shards == site.Cluster.Shards;
        var cluster = site.ReplaceCluster(backup.Shards, keepsRevisions: isSameStore);
        foreach (var (part, step) in backup.Parts)
        {
            cluster.Groups[part.Shard].FirstState =
                new FirstState(step, site.Sizes, bump, part.Members.HighestId) { IsLost = lost.Contains(part.Shard) };
        }

        var keepsIds = site.Often("ids");
        foreach (var node in nodes)
            node.Id = keepsIds ? node.Host.Index + 1 : site.NewId();
        cluster.Nodes.AddRange(nodes);
        var founders = new Configuration(nodes.Select(node => node.Member));
        var isPlainCopy = bump == 0 && backup.Shards == 0 && site.Often("any state machine");
        cluster.Groups[0].FirstState?.IsUnchanged = isPlainCopy;
        var namesCopies = backup.Shards > 0 && !IsGrown && site.Often("copies");
        int? copies = namesCopies ? 1 + site.Choose.Choose("number", nodes.Length) : null;
        VerifiedPart[] parts = [.. backup.Parts.Select(each => each.Part)];
        var planned = backup.Shards > 0 ? new RestorePlacement(parts, founders, copies).Shards : [];
        // Two backups of one snapshot are the same input, whenever they were saved.
        var snapshots = parts.Select(part => (part.Members.Founding, part.Shard, part.Snapshot, part.Hash));
        var members = nodes.OrderBy(node => node.Id).Select(node => (node.Id, node.Address));
        var placement = planned.Select(ids => string.Join(',', ids));
        cluster.RestoreInputs =
            $"{string.Concat(snapshots)} on {string.Concat(members)} as {string.Join(' ', placement)}, bump {bump}";
        RequireRefusals(nodes[0], backup, RestoreAsync);
        site.InAnyOrder(nodes, node =>
        {
            node.FilesIn(Source).Write(Name, backup.Bytes);
            var shards = planned.Count(ids => ids.Contains(node.Id));
            site.Create(node, "snapshot restore", platform => RestoreAsync(node, platform), shards);
        });

        if (Succession.CheckMap(site, isSameStore ? mapVersion : 0) is { } map)
            PromisedPlacement.Check(map, [.. parts.Select(part => part.Members)], copies, backup.Bytes.Length);
        site.Situations.Reach(Situation.StoreRestored);

        Task RestoreAsync(Machine node, NodePlatform platform) => isPlainCopy
            ? ClusterBackup.RestoreAsync(
                node.Open(Source), Name, SimCluster.ClusterId, node.Member.Id, founders, node.Options.Storage,
                platform.Disk)
            : RunAsync(node, platform, founders, bump, copies);
    }

    /// <summary>Runs the command for the file that a node has got.</summary>
    public static async Task RunAsync(
        Machine node, NodePlatform platform, Configuration founders, long? bump, int? copies)
    {
        var source = node.Open(Source);
        var placement =
            copies is null ? null : new RestorePlacement(await StoreBackup.VerifyAsync(source, Name), founders, copies);
        await StoreBackup.RestoreAsync(source, Name, node.Options, founders, platform.Disk, bump, null, placement);
    }

    /// <summary>Without a right date, the operator moves the revision further than each restore before.</summary>
    private long? DrawBump(Backup backup)
    {
        if (!_hasKeptRevision && site.Choose.Choose("no bump", 4) == 0)
        {
            _hasKeptRevision = true;
            return 0;
        }

        if (site.Configuration.HasRightDate() && backup.Shards == 0)
            return null;
        var revision = site.Cluster.Groups.Max(group => group.Revision);
        _largestBump = Math.Max(_largestBump, revision - (revision % Bump)) + Bump;
        return _largestBump == Bump ? null : _largestBump;
    }

    private void RequireRefusals(Machine node, Backup backup, Func<Machine, NodePlatform, Task> restore)
    {
        node.FilesIn(Source).Write(Name, backup.Bytes);
        if (node.Files.Names.ToArray() is var names && NewStorage.HasData(names))
        {
            Promise.Refusal.Require(
                site.Offline(node, platform => restore(node, platform)) is not null && node.Files.Names.Count > 0,
                $"a restore replaces the data in the directory of {node.Address}");
        }

        var (bytes, damage) = Damaged(backup.Bytes);
        node.FilesIn(Source).Write(Name, bytes);
        node.Directory = site.NewDirectory();
        Promise.Refusal.Require(
            site.Offline(node, _ => StoreBackup.VerifyAsync(node.Open(Source), Name)) is not null,
            $"`snapshot verify` accepts a backup {damage}");
        Promise.Refusal.Require(
            site.Offline(node, platform => restore(node, platform)) is not null
            && !NewStorage.HasData(node.Files.Names),
            $"`snapshot restore` accepts a backup {damage}");
    }

    private (byte[] Bytes, string Damage) Damaged(byte[] whole)
    {
        var (bytes, choose) = ((byte[])whole.Clone(), site.Choose);
        var place = choose.Choose("place", site.Often("header") ? Math.Min(100, bytes.Length) : bytes.Length);
        // The last part of a sharded store's backup begins like the first one.
        var lastPart = bytes.AsSpan().LastIndexOf(bytes.AsSpan(BackupFile.HeaderBytes, 8));
        switch (choose.Choose("damage", 6))
        {
            case 0:
                return (bytes[..place], $"that ends after {place} of {bytes.Length} bytes");
            case 1:
                return (bytes[..lastPart], $"that ends after {lastPart} of {bytes.Length} bytes");
            case 2:
                return ([.. bytes, .. bytes[..(place + 1)]], "with more bytes after its end");
            case 3 when lastPart > BackupFile.HeaderBytes:
                const int First = BackupFile.HeaderBytes;
                return ([.. bytes[..First], .. bytes[lastPart..], .. bytes[First..lastPart]], "in another order");
            default:
                bytes[place] ^= (byte)(1 << choose.Choose("bit", 8));
                return (bytes, $"with a wrong bit in byte {place} of {bytes.Length}");
        }
    }
}
