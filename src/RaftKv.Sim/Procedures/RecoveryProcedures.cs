using RaftKv.Consensus;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary><c>recover</c>, from some of the nodes, after the others are lost.</summary>
internal sealed class RecoveryProcedures(Site site, BackupProcedures backups)
{
    private const long Bump = StoreBackup.UsualRevisionBump;

    public bool Recover()
    {
        var old = site.Cluster;
        var etcd = site.Clients as EtcdWorkload;
        // If all nodes survive and the revision stays, the history of etcd's clients must go on across the recovery.
        var judged = etcd is not null && site.Reorders() ? Succession.EndHistory(etcd, backups) : null;
        var keepsAll = etcd is not null && judged is null;
        var nodes = old.AllNodes.FindAll(each => each != old.Learner || HasJoined(old, each));
        var count = keepsAll ? nodes.Count : 1 + site.Choose.Choose("survivors", Math.Min(3, nodes.Count));
        var survivors = site.Pick(nodes, count);
        var node = survivors[0];
        long? bump = keepsAll || site.Choose.Choose("no bump", 4) == 0 ? 0 : null;
        site.Say($"loses all nodes but {string.Join(", ", survivors.Select(one => one.Address))}, and recovers the "
            + $"cluster on {node.Address} with bump {(object?)bump ?? "by the clock"}");
        if (survivors.Length > 1 && site.Often("different logs"))
        {
            site.Pick(survivors).Stop();
            site.World.Sleep(site.ElectionTimeout * 2);
        }

        var mapVersion = Succession.StopAll(site, backups);
        string[] copies = [.. survivors[1..].Select(other => CopyTo(node, other.Files))];
        // The original stays, so that a node of the old cluster can come back.
        node.Directory = CopyTo(node, node.Files);
        var found = Inspect(node, copies);
        CheckChoice(old, survivors, found);
        if (found.Copies.Count == 0)
        {
            Promise.Refusal.Require(
                site.Offline(node, platform => CompleteAsync(node, copies, bump, platform)) is not null,
                $"`recover` makes a cluster of {node.Address}, which has no data");
            site.InAnyOrder(old.AllNodes, each => site.Serve(each, joins: each == old.Learner));
            return true;
        }

        RequireNoForeignCopy(old, node);
        FollowAuthentication(old, node, copies, found);
        if (old.Shards > 0 && bump != 0 && site.Often("to backup"))
        {
            var backup = SaveBackup(old, node, copies, found);
            var restore = new RestoreProcedures(site, backups);
            restore.RestoreOn(restore.DrawMachines(backup), backup, bump, mapVersion, found.Missing);
            return true;
        }

        var isAnyMachine = bump == 0 && old.Shards == 0 && copies.Length == 0;
        Func<NodePlatform, Task> command = platform =>
            isAnyMachine ? RecoverGroupAsync(node, platform) : CompleteAsync(node, copies, bump, platform);
        var operations = 16 + (8 * copies.Length) + (10 * old.Shards);
        site.Insist("recover", () => site.Attempt(node, operations, command) || HasChanged(node, found));
        if (etcd is not null)
        {
            var log = found.Copies[0].Log;
            var last = old.Groups[0].StepAt(log.LastIndex, log.LastTerm);
            // `recover` applies the entries that were not committed, and no server sees that.
            if (judged is null)
                LogStep.Replay(last, site.Sizes, created: etcd.Observe);
            else
                etcd.BeginHistory(judged, ReplayedLog.UpTo(last, site.Sizes), bump);
        }

        Begin(old, node, found, bump, isAnyMachine);
        Succession.CheckMap(site, bump != 0 ? mapVersion : 0);
        NoteSituations(found.Copies[0].Log.Configuration);
        return true;
    }

    /// <summary>Runs <c>recover --to-backup</c> until no fault interrupts it.</summary>
    private Backup SaveBackup(KnownCluster old, Machine node, string[] copies, Findings found)
    {
        const string Name = "recovered";
        site.Say("writes the newest copies into a backup instead, and restores that");
        var directory = site.NewDirectory();
        var operations = 16 + (8 * copies.Length) + (16 * old.Shards);
        site.Insist("recover --to-backup", () => site.Attempt(node, operations, async platform =>
        {
            using var recovery = await OpenAsync(node, copies, platform);
            await recovery.SaveAsync(node.Open(directory), Name);
        }));
        IReadOnlyList<VerifiedPart> parts = [];
        var damage = site.Offline(node, async _ => parts = await StoreBackup.VerifyAsync(node.Open(directory), Name));
        Promise.Backup.Require(damage is null, $"the backup of `recover` is not whole: {damage?.Message}");
        Promise.WholeOrNothing.Require(!HasChanged(node, found), "`recover --to-backup` makes a new cluster");
        var steps =
            from part in parts
            let log = found.Copies.FirstOrDefault(copy => copy.Shard == part.Shard)?.Log
            select (part, log is null ? null : old.Groups[part.Shard].StepAt(log.LastIndex, log.LastTerm));
        return new Backup(node.FilesIn(directory).Read(Name), old.Shards, [.. steps]);
    }

    private static bool HasJoined(KnownCluster cluster, Machine learner) =>
        cluster.Groups[0].ReplicasOf(learner.Id).Any(replica => replica.Durable.Index > LogIndex.Zero);

    /// <summary>A survivor that lags may lack the users. The command must say so, and then nobody is denied.</summary>
    private void FollowAuthentication(KnownCluster old, Machine node, string[] copies, Findings found)
    {
        if (site.Clerks?.Store.Users is not { } users)
            return;
        var isOn = false;
        var failure = site.Offline(node, async platform =>
        {
            using var recovery = await OpenAsync(node, copies, platform);
            isOn = (await recovery.ReadKeptAsync(RestoredUsers.Of)).Enabled;
        });
        var log = found.Copies[0].Log;
        var kept = LogStep.Replay(old.Groups[0].StepAt(log.LastIndex, log.LastTerm), site.Sizes);
        Promise.Restore.Require(
            failure is null && isOn == RestoredUsers.Of(kept).Enabled,
            $"`recover` wrongly says that authentication will be {(isOn ? "on" : "off")}. {failure?.Message}");
        if (!isOn)
            users.EnforcedSince = null;
    }

    private void NoteSituations(Configuration recovered)
    {
        site.Situations.Reach(Situation.StoreRecovered);
        if (recovered.Members.Any(member => member.Role == MemberRole.Learner))
            site.Situations.Reach(Situation.RecoveredWithLearner);
        if (recovered.IsJoint)
            site.Situations.Reach(Situation.RecoveredWhileMembersChange);
    }

    private static async Task<StoreRecovery> OpenAsync(Machine node, string[] copies, NodePlatform platform)
    {
        var recovery = await StoreRecovery.OpenAsync(node.Options, shards: 0, platform.Disk);
        foreach (var copy in copies)
            await recovery.AddSurvivorAsync(node.Open(copy));
        return recovery;
    }

    private static async Task CompleteAsync(Machine node, string[] copies, long? bump, NodePlatform platform)
    {
        using var recovery = await OpenAsync(node, copies, platform);
        await recovery.CompleteAsync(platform.Entropy, bump);
    }

    /// <summary>Recovers the store as a program does for a state machine of its own.</summary>
    private static async Task RecoverGroupAsync(Machine node, NodePlatform platform)
    {
        using var recovery = await ClusterRecovery.OpenAsync(
            SimCluster.ClusterId, node.Member, node.Options.Storage, platform.Disk, platform.Entropy);
        foreach (var group in recovery.Groups.ToArray())
            await recovery.AddAsync(group, new KvStateMachine(node.Options.KeyValue with { ValueMemory = null }));
        await recovery.CompleteAsync();
    }

    /// <summary>No survivor had a later entry on its disk than the copy that the command has chosen.</summary>
    private static void CheckChoice(KnownCluster old, Machine[] survivors, Findings found)
    {
        foreach (var shard in old.Stores)
        {
            var log = found.Copies.FirstOrDefault(copy => copy.Shard == shard)?.Log;
            Promise.Restore.Require(
                log is null == found.Missing.Contains(shard), $"`recover` is wrong about whether it has group {shard}");
            // A replica that has stopped by itself may have been deleted.
            foreach (var replica in survivors.SelectMany(survivor => old.Groups[shard].ReplicasOf(survivor.Id))
                .Where(replica => !replica.Server!.Replica.IsStopped && replica.Durable.Index > LogIndex.Zero))
            {
                Promise.Restore.Require(
                    log is not null && (log.LastTerm, log.LastIndex).CompareTo(replica.Durable) >= 0,
                    $"`recover` takes group {shard} up to entry {log?.LastIndex} of term {log?.LastTerm}, but "
                    + $"{replica.Name} has entry {replica.Durable.Index} of term {replica.Durable.Term}");
            }
        }
    }

    private string CopyTo(Machine node, DataFiles files)
    {
        var directory = site.NewDirectory();
        files.CopyTo(node.FilesIn(directory));
        return directory;
    }

    /// <summary>Runs the command without the consent to change anything.</summary>
    private Findings Inspect(Machine node, string[] copies)
    {
        Findings? found = null;
        var refusal = site.Offline(node, async platform =>
        {
            using var recovery = await OpenAsync(node, copies, platform);
            found = new Findings(recovery.Copies, recovery.MissingShards, recovery.HighestId);
        });
        return found ?? throw Promise.WholeOrNothing.Broken($"`recover` refuses {node.Address}: {refusal!.Message}");
    }

    private void RequireNoForeignCopy(KnownCluster old, Machine node)
    {
        if (site.ForeignTo(old) is not [.., var foreign] || Inspect(node, []).Copies.Count == 0)
            return;
        string[] copies = [CopyTo(node, foreign.Machine.FilesIn(foreign.Directory))];
        Promise.Refusal.Require(
            site.Offline(node, async platform => (await OpenAsync(node, copies, platform)).Dispose()) is not null,
            $"`recover` mixes the data of {old} with that of {foreign.Cluster}");
    }

    /// <summary>Whether an interrupted command has made the new cluster. The directory has only one of them.</summary>
    private bool HasChanged(Machine node, Findings before) =>
        Inspect(node, []).Copies is [var copy, ..]
        && copy.Log.Configuration.Founding != before.Copies[0].Log.Configuration.Founding;

    private void Begin(KnownCluster old, Machine node, Findings found, long? bump, bool isUnchanged)
    {
        var cluster = site.ReplaceCluster(old.Shards, keepsRevisions: bump != 0);
        foreach (var (shard, _, log) in found.Copies)
        {
            var step = old.Groups[shard].StepAt(log.LastIndex, log.LastTerm);
            cluster.Groups[shard].FirstState = new(step, site.Sizes, BumpOf(shard), log.Configuration.HighestId)
            {
                IsUnchanged = isUnchanged,
            };
            Promise.Restore.Require(
                shard > 0 || found.HighestId >= log.Configuration.HighestId,
                $"`recover` offers the ids after {found.HighestId}, but {log.Configuration.HighestId} was used");
        }

        Promise.Restore.Require(
            found.Copies.All(copy => copy.Node <= found.HighestId),
            $"`recover` offers the ids after {found.HighestId}, but a survivor has one of them");
        foreach (var shard in found.Missing)
            cluster.Groups[shard].FirstState = new(null, site.Sizes, BumpOf(shard), default) { IsLost = true };
        cluster.Nodes.Add(node);
        site.Serve(node);

        long? BumpOf(int group) => group == 0 && old.Shards > 0 ? bump ?? Bump : bump;
    }

    private sealed record Findings(IReadOnlyList<SurvivingCopy> Copies, IReadOnlyList<int> Missing, NodeId HighestId);
}
