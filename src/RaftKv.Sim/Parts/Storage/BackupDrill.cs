using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Backs a calm cluster up. Whatever happens to the pieces, a whole backup must remain, and different restores must
/// not found the same cluster.
/// </summary>
internal sealed class BackupDrill(Rig rig, LabCluster cluster)
{
    private const string Name = "backup";

    private readonly LabDisk _disk = new(rig);

    public async Task RunAsync(Clerk clerk)
    {
        _disk.Files.Write(Name + TemporaryFiles.Suffix, new byte[5000]);
        var saved = (await StoreBackup.SaveAsync(clerk, _disk.Disk, Name)).Single();
        var source = cluster.Servers.Single(server => server.Node.LastBackupSeconds > 0);
        rig.Require(source != cluster.Leader, $"{saved} is not a follower's");
        rig.Equal("the source of a backup", saved.Server, source.Node.Options.Address);
        await DisturbAsync(await clerk.ReadSnapshotAsync(saved.Server).SingleAsync());

        var store = source.StateMachine;
        var members = source.Replica.Raft.Configuration;
        var expected = new VerifiedPart(0, saved.Snapshot, saved.Bytes, members, 1, store.Revision, store.StateHash);
        rig.Same("the content of a backup", await StoreBackup.VerifyAsync(_disk.Disk, Name), [expected]);
        rig.Same("the files of a backup", _disk.Files.Names, [Name]);
        rig.Equal("the number of open files", _disk.Disk.OpenFiles, 0);
        await CompareFingerprintsAsync();
        await InspectAsync(source);
        await DamageAsync(rig, _disk, Name);
    }

    /// <summary>Requires that a backup is refused if it has a wrong length, or a wrong bit in its headers.</summary>
    public static async Task DamageAsync(Rig rig, LabDisk disk, string name)
    {
        var intact = disk.Files.Read(name);
        for (var copies = 0; copies < 6; copies++)
        {
            var flipped = intact.ToArray();
            flipped[rig.Below(BackupFile.HeaderBytes + SnapshotHeader.Bytes)] ^= 1;
            disk.Files.Write(name, rig.Any(flipped, flipped, intact[..rig.Below(intact.Length)], [.. intact, 0]));
            await rig.RefusesAsync<CorruptStorageException>(name, () => StoreBackup.VerifyAsync(disk.Disk, name));
            rig.Equal("the open files after a refusal", disk.Disk.OpenFiles, 0);
        }
    }

    /// <summary>A transfer that begins again succeeds. One that fails must leave the earlier backup alone.</summary>
    private async Task DisturbAsync(InstallSnapshot whole)
    {
        var half = whole with { Data = whole.Data[..(whole.Data.Length / 2)] };
        var zeros = whole with { Data = new byte[whole.Data.Length] };
        await SaveAsync(half, whole);
        await rig.RefusesAsync<IOException>("damaged", () => SaveAsync(rig.Any(half, zeros)));

        Task SaveAsync(params InstallSnapshot[] pieces) =>
            ClusterBackup.SaveAsync(pieces.ToAsyncEnumerable(), GroupId.First, _disk.Disk, Name);
    }

    private async Task CompareFingerprintsAsync()
    {
        using var file = await SnapshotFile.OpenAsync(_disk.Disk, Name);
        var header = rig.Any(
            file.Header with { Id = new(file.Id.Index.Next, file.Id.Term) },
            file.Header with { Id = new(file.Id.Index, file.Id.Term.Next) },
            file.Header with { ContentChecksum = ~file.Header.ContentChecksum });
        using var other = new SnapshotFile(await _disk.Disk.OpenAsync("other"), "other", header);
        var founders = cluster.Founders;
        ulong[] fingerprints =
        [
            ClusterBackup.FoundingOf(founders, [file], 0),
            ClusterBackup.FoundingOf(founders, [file], 1),
            ClusterBackup.FoundingOf(founders, [other], 0),
            ClusterBackup.FoundingOf(founders, [file, file], 0),
            ClusterBackup.FoundingOf(Configuration.Empty, [file], 0),
            ClusterBackup.FoundingOf(founders, [file], 0, isEdited: true),
        ];
        rig.Equal("the fingerprints of different restores", fingerprints.Distinct().Count(), fingerprints.Length);

        var ofChanges = file.Header with { Base = file.Id.Index.Previous };
        using var changes = new SnapshotFile(await _disk.Disk.OpenAsync("other"), "other", ofChanges);
        await rig.RefusesAsync<IOException>(
            "only what has changed", () => ClusterBackup.ReadAsync(changes, new KvStateMachine(new KvOptions())));
    }

    /// <summary><c>inspect</c> must show all that the source has stored, and no damage.</summary>
    private async Task InspectAsync(KvServer source)
    {
        await rig.SleepAsync(Rig.Moment);
        var raft = source.Replica.Raft;
        var volume = ((SimStorage)rig.Host.Storage).Volume;
        var files = new ReadOnlyDisk(volume.AfterPowerLoss(rig.Choose));
        var directory = new Subdirectory(files, $"{raft.Id}", () => Task.CompletedTask);
        var text = string.Join('\n', await StorageInspection.DescribeAsync(directory).ToListAsync());
        string[] facts =
        [
            $"members {raft.Configuration}",
            $"term {raft.Term}, vote for {raft.VotedFor}",
            $"entry {raft.LastIndex} of term {raft.Term}: ",
            $"has snapshot {raft.Snapshot}",
            $"up to entry {raft.Snapshot.Index} of term {raft.Snapshot.Term}",
        ];
        foreach (var fact in facts)
            rig.Says("an inspection", text, fact);
        foreach (var trouble in new[] { "damaged", "interrupted", "invalid", "no command" })
            rig.Require(!text.Contains(trouble, StringComparison.Ordinal), $"an inspection says '{trouble}'");
    }
}
