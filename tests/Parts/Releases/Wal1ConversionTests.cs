using System.Text;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Releases;

/// <summary>
/// Converts the directory of a state machine that is no store. It joins its commands, "line 1;" to "line 140;". The
/// directory has segments 3 and 4, and a snapshot up to entry 100 with five entries before it.
/// </summary>
public sealed class Wal1ConversionTests
{
    private const string Snapshot = "snapshot-0000000000000000100-0000000000000000001";
    private const string Older = "wal-0000000000000003.log";
    private const string Newer = "wal-0000000000000004.log";
    private const string Converted = "wal-0000000000000005.log";
    private static readonly Dictionary<string, byte[]> _files = ReleasedData.Unpack("34dd2e9-journal");
    private static readonly StorageIdentity _identity = new("journal", new NodeId(1));
    private static readonly StorageOptions _options = new() { SegmentBytes = 4096, SnapshotChunkBytes = 512 };

    [Fact]
    public void Term_vote_members_snapshot_and_entries_are_converted_and_the_old_files_deleted()
    {
        var disk = NewDisk();
        AssertOpens(disk);
        Assert.Equal(
            ["lock", SnapshotHeader.FileName(GroupId.First, new(new(100), new(1))), Converted],
            disk.Volume.Files.Keys);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    [InlineData(9)]
    public void A_power_loss_at_any_step_loses_nothing(int stepsUntilSecondLoss)
    {
        var (before, after) = (0, 0);
        for (var (steps, finished) = (1, false); !finished; steps++)
        {
            var choices = new EveryChoice();
            do
            {
                var disk = NewDisk();
                finished = disk.Run(OpenAsync, steps);
                disk.Volume.LosePower(choices);
                if (stepsUntilSecondLoss > 0)
                {
                    disk.Run(OpenAsync, stepsUntilSecondLoss);
                    disk.Volume.LosePower(choices);
                }

                _ = disk.Volume.Files.ContainsKey(Converted) ? after++ : before++;
                if (!disk.Volume.Files.ContainsKey(Converted))
                    AssertUnchanged(disk, _files);
                AssertOpens(disk);
            }
            while (choices.Next());
        }

        Assert.True(before > 20 && after > 5, $"{before} losses before the conversion's step, {after} after it");
    }

    [Fact]
    public void A_crash_at_any_step_and_a_power_loss_at_any_step_of_the_next_start_lose_nothing()
    {
        for (var (steps, finished) = (1, false); !finished; steps++)
        {
            // A start before the conversion's step begins anew, like the first one.
            var probe = NewDisk();
            finished = probe.Run(OpenAsync, steps);
            for (var (more, done) = (1, !probe.Volume.Files.ContainsKey(Converted)); !done; more++)
            {
                var choices = new EveryChoice();
                do
                {
                    var disk = NewDisk();
                    disk.Run(OpenAsync, steps);
                    done = disk.Run(OpenAsync, more);
                    disk.Volume.LosePower(choices);
                    AssertOpens(disk);
                }
                while (choices.Next());
            }

            AssertOpens(probe);
        }
    }

    [Fact]
    public void A_full_disk_stops_the_conversion_and_loses_nothing()
    {
        var disk = NewDisk();
        disk.Volume.Faults.CapacityBytes = disk.Volume.UsedBytes + 2000;
        Assert.IsNotType<CorruptStorageException>(Assert.ThrowsAny<IOException>(() => disk.Run(OpenAsync)));
        AssertUnchanged(disk, _files);
        disk.Volume.Faults.Repair();
        AssertOpens(disk);
    }

    [Fact]
    public void A_torn_last_write_is_left_out()
    {
        var torn = _files[$"data/{Newer}"].ToArray();
        torn[torn.AsSpan().LastIndexOfAnyExcept((byte)0)] = 0;
        AssertOpens(NewDisk(new(_files) { [$"data/{Newer}"] = torn }), lines: 139);
    }

    [Theory]
    [InlineData(Older, 0)]
    [InlineData(Older, 50)]
    [InlineData(Older, 2000)]
    [InlineData(Newer, 0)]
    [InlineData(Newer, 50)]
    [InlineData(Newer, 560)]
    [InlineData(Snapshot, 20)]
    [InlineData(Snapshot, 800)]
    [InlineData(Older, null)]
    [InlineData(Snapshot, null)]
    public void A_damaged_or_missing_file_is_refused_and_the_others_stay(string name, int? offset)
    {
        var files = new Dictionary<string, byte[]>(_files);
        files.Remove($"data/{name}", out var bytes);
        if (offset is { } damaged)
            (files[$"data/{name}"] = [.. bytes!])[damaged] ^= 1;
        var disk = NewDisk(files);
        var refusal = Assert.Throws<CorruptStorageException>(() => disk.Run(OpenAsync));
        Assert.Equal(offset is null && name == Older ? Newer : name, refusal.FileName);
        AssertUnchanged(disk, files);
    }

    [Fact]
    public void A_snapshot_without_a_log_is_no_empty_directory()
    {
        var disk = NewDisk(new() { [$"data/{Snapshot}"] = _files[$"data/{Snapshot}"] });
        Assert.Throws<CorruptStorageException>(
            () => disk.Run(files => Persister.OpenAsync(files, _options, _identity, FirstStart.Joins)));
    }

    [Fact]
    public void The_directory_of_another_node_is_not_converted()
    {
        var disk = NewDisk();
        var refusal = Assert.Throws<ForeignStorageException>(() => disk.Run(
            files => Persister.OpenAsync(files, _options, new("journal", new NodeId(2)), FirstStart.Refused)));
        Assert.Contains($"belongs to {_identity}", refusal.Message, StringComparison.Ordinal);
        AssertUnchanged(disk, _files);
    }

    [Fact]
    public void An_inspection_names_the_release_and_converts_nothing()
    {
        var (disk, lines) = (NewDisk(), new List<string>());
        disk.Run(async files => lines.AddRange(await StorageInspection.DescribeAsync(files).ToListAsync()));
        Assert.Equal(2, lines.Count(line => line.Contains("old format RFKVWAL1", StringComparison.Ordinal)));
        Assert.DoesNotContain(lines, line => line.Contains("damaged", StringComparison.Ordinal));
        AssertUnchanged(disk, _files);
    }

    private static StorageBench NewDisk(Dictionary<string, byte[]>? files = null)
    {
        var disk = new StorageBench();
        (files ?? _files).CopyTo("data/", disk.Volume).Faults.MeanLatency = TimeSpan.FromMilliseconds(1);
        return disk;
    }

    private static Task<Recovered> OpenAsync(IDisk disk) =>
        Persister.OpenAsync(disk, _options, _identity, FirstStart.Refused);

    private static void AssertOpens(StorageBench disk, int lines = 140)
    {
        Assert.True(disk.Run(async files =>
        {
            var (persister, state) = await OpenAsync(files);
            var text = "";
            var restore = new ReplicaRestore(SmallState.Restore(bytes => text = Encoding.UTF8.GetString(bytes.Span)));
            await persister.RestoreSnapshotAsync(state.Snapshot, restore);
            foreach (var entry in state.Entries.Where(entry => entry.Index > state.Snapshot.Index))
                text += Encoding.UTF8.GetString(entry.Data.Span);
            Assert.Equal(string.Concat(Enumerable.Range(1, lines).Select(line => $"line {line};")), text);
            Assert.Equal(new HardState(new(1), new(1)), state.HardState);
            Assert.Equal(Enumerable.Range(96, lines - 93), state.Entries.Select(entry => (int)entry.Index.Value));
            Assert.Equal(new NodeId(1), Assert.Single(restore.Configuration.Members).Id);
        }));
        Assert.DoesNotContain(disk.Volume.Files.Keys, name => name is Older or Newer or Snapshot);
    }

    /// <summary>Its release could still start here, because it ignores the other files.</summary>
    private static void AssertUnchanged(StorageBench disk, Dictionary<string, byte[]> files)
    {
        Assert.DoesNotContain(Converted, disk.Volume.Files.Keys);
        foreach (var (path, bytes) in files)
            Assert.True(bytes.AsSpan().SequenceEqual(Read(disk.Volume.Files[Path.GetFileName(path)])), path);
    }

    private static byte[] Read(SimFile file)
    {
        var bytes = new byte[file.Length];
        file.Read(0, bytes);
        return bytes;
    }
}
