using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>The steps that test the incarnation of embedded nodes.</summary>
internal sealed class EmbeddedLives(EmbeddedCluster cluster, IDecisions choose)
{
    private const string Key = "life";
    private const string Saved = "saved";

    private bool _restoresAllGroups;

    /// <summary>Upgrades the programs one by one. Then all that have group 0 must agree on an incarnation.</summary>
    public void Upgrade()
    {
        foreach (var program in cluster.Programs)
        {
            program.IsOlder = false;
            cluster.Start([program]);
            cluster.Write(cluster.Groups[0], "upgraded", program.Self.Address);
        }

        if (cluster.Groups[0] != GroupId.First)
            return;
        cluster.Insist("the agreement on an incarnation", () =>
            cluster.Programs.Select(program => program.Node!.Incarnation).Distinct().ToArray() is [not 0]);
    }

    /// <summary>Founds or restores the cluster twice. One node misses the second time, and then returns.</summary>
    public void BeginTwice(bool restores)
    {
        if (restores)
            SaveBackups();
        // Otherwise the programs found their other groups again, beside a restored first one.
        _restoresAllGroups = Swarm.Often(choose, "restores all groups") || cluster.Programs[0].IsHosted;
        var absent = choose.One(cluster.Programs, "absent");
        Begin(cluster.Programs, "first", restores);
        Begin([.. cluster.Programs.Where(program => program != absent)], "second", restores);

        // The stored incarnation counts from the start on, whichever groups the program runs first, or at all.
        absent.Groups.Reverse();
        if (absent.Groups.Count > 1 && Swarm.Often(choose, "omits the first group"))
            absent.Groups.Remove(GroupId.First);
        cluster.Start([absent]);
        cluster.World.Sleep(cluster.ElectionTimeout * 4);
        foreach (var group in absent.Groups)
        {
            var (isAnswered, value) = cluster.Run(absent.Host, _ => absent.ReadAsync(group, Key));
            Promise.Identity.Require(
                !isAnswered, $"{absent.Host} follows the second incarnation in {group}, and a read gives {value}");
        }
    }

    /// <summary>Stops or deletes group 0 on some nodes, or founds it again. The other groups must go on.</summary>
    public void LetFirstGroupLeave()
    {
        var deletes = Swarm.Often(choose, "deletes");
        // A member that forgets its votes could vote twice, so a deletion concerns all.
        foreach (var program in cluster.Programs.Where(_ => deletes || Swarm.Often(choose, "stops")))
        {
            var node = program.Node!;
            program.Groups.Remove(GroupId.First);
            cluster.Do(
                program.Host, _ => deletes ? node.DeleteGroupAsync(GroupId.First) : node.StopGroupAsync(GroupId.First));
            if (Swarm.Often(choose, "restarts"))
                cluster.Start([program]);
        }

        RequireWrites(cluster.Programs, cluster.Groups.Skip(1), "without the first group");
        if (deletes)
        {
            // Only a restart frees the group's number.
            cluster.Start(cluster.Programs);
            cluster.Checks.Forget(cluster.Programs[0].Directory, GroupId.First);
        }

        foreach (var program in cluster.Programs.Where(each => !each.Groups.Contains(GroupId.First)))
        {
            program.Inits = deletes;
            cluster.Do(program.Host, _ => program.StartGroupAsync(GroupId.First));
        }

        RequireWrites(cluster.Programs, cluster.Groups, "with the first group");
    }

    private static string BackupOf(GroupId group) => $"backup{group.Value}";

    private void SaveBackups()
    {
        foreach (var group in cluster.Groups)
        {
            cluster.Write(group, Saved, $"{group}");
            var disk = cluster.Client.Platform!.Disk;
            cluster.Ask(
                cluster.Client, $"the backup of {group}",
                clerk => ClusterBackup.SaveAsync(clerk.ReadSnapshotAsync("n1"), group, disk, BackupOf(group)), group);
            var bytes = FilesOf(cluster.Client).Read(BackupOf(group));
            foreach (var program in cluster.Programs)
                FilesOf(program.Host).Write(BackupOf(group), bytes);
        }

        static DataFiles FilesOf(SimNode host) => new(((SimStorage)host.Storage).Volume, Subdirectory.Root);
    }

    private void Begin(EmbeddedProgram[] programs, string life, bool restores)
    {
        Array.ForEach(cluster.Programs, program => program.Stop());
        foreach (var program in programs)
        {
            program.Directory = life;
            if (restores)
                cluster.Do(program.Host, platform => RestoreAsync(program, platform.Disk));
        }

        cluster.Start(programs, inits: true);
        RequireWrites(programs, cluster.Groups, life);
        foreach (var group in cluster.Groups.Where(each => restores && (_restoresAllGroups || each == GroupId.First)))
        {
            var saved = cluster.Read(programs[0], group, Saved);
            Promise.Restore.Require(saved == $"{group}", $"{group} has the backup of '{saved}'");
        }
    }

    private Task RestoreAsync(EmbeddedProgram program, Platform.IDisk source) => _restoresAllGroups
        ? ClusterBackup.RestoreGroupsAsync(
            source, [.. cluster.Groups.Select(BackupOf)], SimCluster.ClusterId, program.Self.Id, cluster.Founders,
            new(), program.OpenDirectory())
        : ClusterBackup.RestoreAsync(
            source, BackupOf(GroupId.First), SimCluster.ClusterId, program.Self.Id, cluster.Founders, new(),
            program.OpenDirectory());

    private void RequireWrites(EmbeddedProgram[] programs, IEnumerable<GroupId> groups, string value)
    {
        foreach (var group in groups)
        {
            cluster.Write(group, Key, value);
            foreach (var program in programs)
            {
                var read = cluster.Read(program, group, Key);
                Promise.Embedded.Require(read == value, $"{group} on {program.Host} has '{read}', not '{value}'");
            }
        }
    }
}
