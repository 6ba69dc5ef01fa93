using System.Globalization;
using RaftKv.Consensus;
using RaftKv.Hosting.Disk;
using RaftKv.KeyValue;
using RaftKv.Scenarios.Cluster.Mit;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Cluster.Scenarios;

/// <summary>Backups while clients write and servers fail.</summary>
public sealed class BackupScenarios
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(2);

    [Fact]
    public void A_backup_contains_every_write_that_was_acknowledged_before_it() => KvLab.Run(3, lab =>
    {
        using var directory = new TemporaryDirectory();
        var disk = new PlainFiles(directory.Path, isReadOnly: false);
        var writer = lab.NewClient();
        var (acknowledged, isOver) = (0, false);
        var writing = writer.Begin(async () =>
        {
            while (!isOver)
            {
                await writer.Clerk.PutAsync("counter", $"{acknowledged + 1}");
                acknowledged++;
            }
        });

        var reader = lab.NewClient();
        for (var backup = 0; backup < 5; backup++)
        {
            var server = lab.Random(3);
            if (lab.Random(2) == 0)
            {
                lab.Crash(server);
                lab.World.After(TimeSpan.FromMilliseconds(lab.Random(1000)), lab.Hosts[server].Start);
            }

            var before = acknowledged;
            (SnapshotId Snapshot, long Bytes) saved = default;
            var saving = reader.Begin(async () => saved = await ClusterBackup.SaveAsync(
                reader.Clerk.ReadSnapshotAsync(lab.AddressOf(server)), GroupId.First, disk, "backup"));
            lab.Await("the backup", () => saving.IsDone, _patience);
            Assert.NotEqual(0, lab.ServerOf(server)!.Node.LastBackupSeconds);

            var machine = new KvStateMachine(new KvOptions());
            var read = ClusterBackup.ReadAsync(disk, "backup", machine);
            Assert.True(read.IsCompletedSuccessfully, $"{read.Exception}");
            Assert.Equal((saved.Snapshot, saved.Bytes), (read.Result.Snapshot, read.Result.Bytes));
            Assert.Equal(3, read.Result.Members.Voters.Count);
            var counter = machine.Read(new KvKey("counter"u8))?.ToArray() ?? "0"u8.ToArray();
            Assert.InRange(int.Parse(counter, CultureInfo.InvariantCulture), before, acknowledged + 1);
            lab.Sleep(lab.Random(500));
        }

        isOver = true;
        lab.Await("the writer", () => writing.IsDone, _patience);
    }, configuration => configuration with
    {
        Storage = configuration.Storage with { SnapshotEveryEntries = 50, TrailingEntries = 5 },
    });
}
