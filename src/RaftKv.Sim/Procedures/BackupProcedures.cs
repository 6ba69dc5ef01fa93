using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Procedures;

/// <summary>A backup that has passed the checks.</summary>
/// <param name="Bytes">The file.</param>
/// <param name="Shards">The number of its shards; 0 if it has a single group.</param>
/// <param name="Parts">The content of each group, with the step that leads to it.</param>
internal sealed record Backup(byte[] Bytes, int Shards, IReadOnlyList<(VerifiedPart Part, LogStep? Step)> Parts)
{
    /// <summary>With etcd's clients: the end of the history in which the backup was made.</summary>
    public Instant? History { get; set; }
}

/// <summary><c>snapshot save</c> and <c>snapshot verify</c>.</summary>
internal sealed class BackupProcedures
{
    private readonly Site _site;

    /// <summary>The cluster, the group and the time of each backup that the operator has begun.</summary>
    private readonly Dictionary<string, (KnownCluster Cluster, int Group, DateTime At)> _names = [];

    private Func<bool>? _running;
    private Machine? _guest;
    private int _days;

    public BackupProcedures(Site site)
    {
        _site = site;
        foreach (var other in (string[])["sim-eu-19990101T000000Z.backup", "sum-19990101T000000Z.backup", "sim-notes"])
            site.Vault.Files.Write(other, []);
        foreach (var end in (string[])["", "-group1", "-group2"])
            site.Vault.Files.Write($"sim-19990102T000000Z{end}.backup", []);
    }

    /// <summary>The backups so far, of any cluster.</summary>
    public List<Backup> Saved { get; } = [];

    /// <summary>Backs up the store or one shard: beside the next procedure, or until it succeeds.</summary>
    public bool Save()
    {
        var cluster = _site.Cluster;
        var group = _site.Choose.Choose("one shard", 4) == 0 && cluster.Shards > 0
            ? 1 + _site.Choose.Choose("shard", cluster.Shards)
            : 0;
        switch (_site.Choose.Choose("how", 3))
        {
            case 0:
                Begin(group, _site.Endpoints, _site.Choose.Between("delay", default, _site.ElectionTimeout * 3));
                break;
            case 1 when cluster.Nodes.Count >= 3:
                SaveWhileFollowerLags(group);
                break;
            default:
                Insist(group);
                break;
        }

        return true;
    }

    /// <summary>The cluster must refuse the backup itself, whether or not the user may read all keys.</summary>
    public bool SaveWithoutRoot()
    {
        // A recovery has lost the users, and has said so.
        if (_site.Clerks?.Store.Users?.EnforcedSince is null)
            return false;
        _guest ??= _site.NewMachine(_site.Pick(["owner", "viewer"]), 1);
        var guest = _guest;
        var what = $"a backup for the user {guest.Address}";
        _site.Say($"asks for {what}");
        _site.RequireRejection(what, clerk => StoreBackup.SaveAsync(clerk, guest.Open(guest.Directory), "own"), guest);
        Promise.Refusal.Require(
            guest.Files.Names is [],
            $"{what} fails with '{_site.LastProblem}', and leaves [{string.Join(", ", guest.Files.Names)}]");
        return true;
    }

    /// <summary>Repeats the command until it succeeds.</summary>
    public void Insist(int group = 0) => _site.Insist("snapshot save", () => Try(_site.Endpoints, group));

    /// <summary>Runs the command once.</summary>
    public bool Try(IReadOnlyList<string> endpoints, int group = 0)
    {
        Begin(group, endpoints, TimeSpan.Zero);
        return Finish();
    }

    /// <summary>Waits for the command that runs, and checks its result.</summary>
    /// <returns>Whether it has made a backup.</returns>
    public bool Finish()
    {
        var running = _running;
        _running = null;
        return running?.Invoke() == true;
    }

    /// <summary>The command asks a follower first. This one hears nothing of the latest writes.</summary>
    private void SaveWhileFollowerLags(int group)
    {
        _site.Settle();
        var store = group > 0 ? group : _site.Pick(_site.Cluster.Stores.ToArray());
        if (_site.Cluster.LeaderOf(store) is not var (_, leader) || _site.Cluster.ReplicasOf(store)
            .Where(each => each.Raft.Id != leader.Id).OrderBy(each => each.Raft.Id).ToArray() is not [var first, ..])
            return;
        _site.DelayMessagesTo(first.Machine, () =>
        {
            _site.Ask(clerk => clerk.PutAsync(ShardProcedures.KeyIn(store, _site.Cluster.Shards), "late").AsTask());
            // With fewer copies of a shard, or other faults, the group may lack a majority.
            if (_site.Cluster.Shards == 0 && !_site.HasFaults)
                Insist(group);
            else
                Try(_site.Endpoints, group);
        });
    }

    private void Begin(int group, IReadOnlyList<string> endpoints, TimeSpan delay)
    {
        Finish();
        var (cluster, vault, keep) = (_site.Cluster, _site.Vault, 1 + _site.Choose.Choose("keep", 3));
        // Sometimes the clock has gone back.
        var now = DateTime.UnixEpoch.AddYears(_site.Choose.Choose("clock", 4) == 0 ? 20 : 40).AddDays(++_days);
        var names = new BackupNames(SimCluster.ClusterId, group);
        var name = names.At(now);
        _names[name] = (cluster, group, now);
        _site.Say($"begins the backup {name}, and keeps {keep}");
        IReadOnlyList<SavedPart>? saved = null;
        LogIndex[] committed = [];
        var endFault = _site.CommandFaults.Prepare(vault, 8 + (10 * cluster.Shards));
        var finish = vault.Begin(async platform =>
        {
            await Task.Delay(delay, platform.Time);
            committed = [.. cluster.Groups.Select(each => each.Applied)];
            await using var store = _site.NewClerk(platform, endpoints);
            await using var clerk = store.For(new GroupId(group), endpoints);
            saved = await StoreBackup.SaveAsync(clerk, platform.Disk, name);
            await DeleteOldAsync(platform.Disk, names, name, keep);
        });
        _running = () =>
        {
            var isClean = Await(finish);
            endFault();
            string[] left = [.. vault.Files.Names.Where(file => file.StartsWith($"{name}.", StringComparison.Ordinal))];
            Promise.WholeOrNothing.Require(!isClean || left is [], $"the backup leaves {string.Join(", ", left)}");
            vault.Stop();
            if (saved is not null || vault.Files.Names.Contains(name))
                Check(cluster, group, name, committed, saved);
            return saved is not null;
        };
    }

    /// <returns>Whether the command had the chance to delete its temporary files.</returns>
    private bool Await(Func<bool> finish)
    {
        try
        {
            return finish();
        }
        catch (ClerkException failure)
        {
            _site.LastProblem = failure.Message;
            return _site.Configuration.Operator!.CommandFaultPercent == 0;
        }
        catch (IOException failure) when (InjectedFaultException.HasCaused(failure))
        {
            _site.Situations.Reach(Situation.CommandInterrupted);
            return failure.GetBaseException() is InjectedFaultException { IsDiskFull: true };
        }
    }

    private async Task DeleteOldAsync(IDisk disk, BackupNames names, string newest, int keep)
    {
        var before = await disk.ListAsync();
        var unknown = await names.DeleteOldAsync(disk, newest, keep);
        var (cluster, group, _) = _names[newest];
        string[] deleted = [.. before.Except(await disk.ListAsync())];
        var old = before.Except([newest, .. unknown])
            .Where(name => _names.TryGetValue(name, out var of) && (of.Cluster, of.Group) == (cluster, group))
            .OrderByDescending(name => _names[name].At).Skip(keep - 1).ToHashSet();
        // A recovered cluster gets its incarnation late.
        var isAlwaysKnown = cluster.Groups[cluster.Stores.First()].FirstState is null;
        Promise.Keep.Require(
            isAlwaysKnown ? old.SetEquals(deleted) : old.IsSupersetOf(deleted),
            $"--keep {keep} after {newest} deletes [{string.Join(", ", deleted)}], not [{string.Join(", ", old)}]");
    }

    private void Check(
        KnownCluster cluster, int group, string name, LogIndex[] committed, IReadOnlyList<SavedPart>? saved)
    {
        var vault = _site.Vault;
        Promise.Backup.Require(vault.Files.Names.Contains(name), $"{name} is gone after a power loss");
        IReadOnlyList<VerifiedPart> parts = [];
        var bad = _site.Offline(vault, async platform => parts = await StoreBackup.VerifyAsync(platform.Disk, name));
        Promise.Backup.Require(bad is null, $"the backup is not whole: {bad?.Message}");
        var shards = group > 0 ? 0 : cluster.Shards;
        Promise.Backup.Require(
            parts.Select(part => part.Shard).SequenceEqual(shards > 0 ? cluster.Stores : [0]),
            $"{name} has the shards {string.Join(", ", parts.Select(part => part.Shard))} of {cluster.Shards}");
        Promise.Backup.Require(
            saved is null || saved.Select(part => (part.Shard, part.Snapshot, part.Bytes))
                .SequenceEqual(parts.Select(part => (part.Shard, part.Snapshot, part.Bytes))),
            $"`snapshot save` and `snapshot verify` describe {name} differently");
        var steps = new List<(VerifiedPart, LogStep?)>();
        foreach (var part in parts)
        {
            var (source, (index, term)) = (group + part.Shard, part.Snapshot);
            cluster.RequireFounding($"group {source} in {name}", part.Members.Founding);
            Promise.Backup.Require(
                index >= committed[source],
                $"group {source} in {name} ends at entry {index}, but {committed[source]} was committed before");
            var step = cluster.Groups[source].StepAt(index, term);
            var store = LogStep.Replay(step, _site.Sizes);
            Promise.Backup.Require(
                (part.Keys, part.Revision, part.Hash) == (store.KeyCount, store.Revision, store.StateHash),
                $"group {source} in {name} has {part.Keys} keys at revision {part.Revision} with hash {part.Hash:x}, "
                + $"but entry {index} leads to {store.KeyCount} at {store.Revision} with {store.StateHash:x}");
            steps.Add((part, step));
        }

        Saved.Add(new Backup(vault.Files.Read(name), shards, steps));
    }
}
