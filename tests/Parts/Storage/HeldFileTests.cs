using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>A node deletes its old files later if another program holds them open, as on Windows.</summary>
public sealed class HeldFileTests
{
    private const int Entries = 20;

    private static readonly string _oldest = SegmentHeader.FileName(1);
    private static readonly string _snapshot = SnapshotHeader.FileName(GroupId.First, new(new(5), new(1)));

    [Fact]
    public void No_segment_is_deleted_behind_a_held_one_even_by_a_start()
    {
        var bench = WithHeldSegment(out var segments);
        Assert.Equal(segments, SegmentsOn(bench.Volume).Take(segments.Length));

        Assert.True(bench.Live(() => bench.OpenAsync()));
        Assert.Equal(segments, SegmentsOn(bench.Volume).Take(segments.Length));

        bench.Volume.Faults.HeldFiles.Clear();
        Assert.True(bench.Live(() => bench.OpenAsync()));
        Assert.Single(SegmentsOn(bench.Volume));
    }

    [Fact]
    public void A_power_loss_during_a_retry_leaves_no_gap()
    {
        for (var (operations, isDone) = (1, false); !isDone; operations++)
        {
            var choices = new EveryChoice();
            do
            {
                var bench = WithHeldSegment(out _);
                isDone = bench.Run(disk => RetryAsync(bench, disk), operations);
                bench.Volume.LosePower(choices);
                Assert.True(bench.Live(() => bench.OpenAsync()));
            }
            while (choices.Next());
        }

        static async Task RetryAsync(StorageBench bench, SimDisk disk)
        {
            var deletions = new DeferredDeletions(disk);
            foreach (var segment in SegmentsOn(bench.Volume).SkipLast(1))
                await deletions.DeleteAsync(segment);
            bench.Volume.Faults.HeldFiles.Clear();
            bench.Volume.Faults.MeanLatency = TimeSpan.FromMilliseconds(1);
            await deletions.RetryAsync();
        }
    }

    [Fact]
    public void A_held_snapshot_delays_no_other_deletion() => Rig.Run(async rig =>
    {
        var volume = VolumeWith(held: _snapshot, _oldest);
        var deletions = new DeferredDeletions(rig.NewDisk(volume));

        await deletions.DeleteAsync(_snapshot);
        await deletions.DeleteAsync(_oldest);

        Assert.Equal([_snapshot], volume.Files.Keys);
        Assert.Empty(await deletions.ListAsync());
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_retry_spares_a_new_file_with_the_same_name(bool isRenamed) => Rig.Run(async rig =>
    {
        var volume = VolumeWith(held: _snapshot);
        var deletions = new DeferredDeletions(rig.NewDisk(volume));
        await deletions.DeleteAsync(_snapshot);
        volume.Faults.HeldFiles.Clear();

        using var file = await deletions.OpenAsync(isRenamed ? "new" : _snapshot);
        if (isRenamed)
            await deletions.RenameAsync("new", _snapshot);
        await deletions.RetryAsync();

        Assert.Equal([_snapshot], await deletions.ListAsync());
        Assert.Equal(0, volume.Files[_snapshot].Length);
    });

    [Fact]
    public void A_group_is_not_founded_beside_a_snapshot_of_its_predecessor() => Rig.Run(async rig =>
    {
        var volume = new SimVolume();
        using var storage = await WithHeldSnapshotAsync(rig, volume);

        await Assert.ThrowsAsync<IOException>(() => storage.OpenGroupAsync(GroupId.First, FirstStart.Joins));

        volume.Faults.HeldFiles.Clear();
        await storage.OpenGroupAsync(GroupId.First, FirstStart.Joins);
        Assert.DoesNotContain(_snapshot, volume.Files.Keys);
    });

    [Fact]
    public void An_idle_node_warns_once_a_minute_and_deletes_the_file_when_it_is_free() => Rig.Run(async rig =>
    {
        var volume = new SimVolume();
        using var storage = await WithHeldSnapshotAsync(rig, volume);
        var log = rig.Platform.Logging.CreateLogger("test");
        using var retries = new DeletionRetries(storage, rig.Platform.Time, log, failure => throw failure);

        await rig.SleepAsync(TimeSpan.FromSeconds(90));
        Assert.Equal([_snapshot, _snapshot], rig.Lines.Select(line => line["File"]));
        Assert.All(rig.Lines, line => Assert.Equal(LogLevel.Warning, line.Level));

        volume.Faults.HeldFiles.Clear();
        await rig.UntilAsync(() => !volume.Files.ContainsKey(_snapshot), TimeSpan.FromSeconds(2));
    });

    [Fact]
    public void Another_error_during_a_retry_fails_the_storage() => Rig.Run(async rig =>
    {
        var volume = new SimVolume();
        using var storage = await WithHeldSnapshotAsync(rig, volume);
        var log = rig.Platform.Logging.CreateLogger("test");
        IOException? reported = null;
        using var retries = new DeletionRetries(storage, rig.Platform.Time, log, failure => reported = failure);

        volume.Faults.NextNameOperationFails = true;

        await rig.UntilAsync(() => reported is not null, TimeSpan.FromSeconds(2));
        await Assert.ThrowsAsync<IOException>(storage.FlushAsync);
    });

    private static string[] SegmentsOn(SimVolume volume) =>
        [.. volume.Files.Keys.Where(name => SegmentHeader.TryParseName(name, out _))];

    private static SimVolume VolumeWith(string held, params string[] others)
    {
        var volume = new SimVolume();
        foreach (var name in others.Append(held))
            volume.Install(name, "old"u8);
        volume.Faults.HeldFiles.Add(volume.Files[held]);
        return volume;
    }

    /// <summary>Opens a storage that could not delete the snapshot of a deleted group.</summary>
    private static async Task<NodeStorage> WithHeldSnapshotAsync(Rig rig, SimVolume volume)
    {
        (await OpenAsync()).Dispose();
        volume.Install(_snapshot, "old"u8);
        volume.Faults.HeldFiles.Add(volume.Files[_snapshot]);
        return await OpenAsync();

        Task<NodeStorage> OpenAsync() => NodeStorage.OpenAsync(
            rig.NewDisk(volume), new StorageOptions { SegmentBytes = 4096 }, StorageBench.Identity, isNew: true);
    }

    /// <summary>Fills several segments, and compacts them all while the oldest is held.</summary>
    private static StorageBench WithHeldSegment(out string[] segments)
    {
        var bench = new StorageBench();
        string[] filled = [];
        Assert.True(bench.Live(async () =>
        {
            await bench.OpenAsync();
            bench.WriteTerm(1);
            for (var index = 1; index <= Entries; index++)
            {
                bench.WriteEntries(index, 700);
                await bench.FlushAsync();
            }

            filled = SegmentsOn(bench.Volume);
            bench.Volume.Faults.HeldFiles.Add(bench.Volume.Files[_oldest]);
            await bench.CompactAsync(Entries, Entries);
            await bench.FlushAsync();
        }));
        segments = filled;
        Assert.True(segments.Length > 3);
        return bench;
    }
}
