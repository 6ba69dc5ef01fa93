using RaftKv.Rigs;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>The rules by which files share a disk, with the sizes of a real node.</summary>
public sealed class DiskAccountTests
{
    private const long Megabyte = 1_000_000;
    private const long SegmentBytes = 16 << 20;

    /// <summary>Each row of the page on sizing in 0.10.0, with its whole history and its values on the disk.</summary>
    [Theory]
    [InlineData(44, 0, 1_000)]
    [InlineData(440, 0, 2_000)]
    [InlineData(1_320, 0, 4_000)]
    [InlineData(4_240, 4_200, 22_000)]
    public void The_disks_of_the_last_releases_manual_let_the_store_grow(long store, long scratch, long disk)
    {
        var snapshotBytes = (store + 67) * Megabyte;
        var log = new LogFiles(3 * SegmentBytes, UnusedBytes: 0);
        var freeBytes = ((disk - scratch) * Megabyte) - snapshotBytes - log.Bytes;
        var files = new DiskShare { ChainBytes = snapshotBytes, NextBytes = snapshotBytes };

        var balance = new DiskBalance(freeBytes, null, files, log, SegmentBytes);

        Assert.True(balance.SurplusBytes > store * Megabyte / 2);
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData(900 * Megabyte, true)]
    [InlineData(5 * Megabyte, false)]
    public void The_reserve_of_the_log_is_needed_on_the_disk_of_the_log(long? freeLogBytes, bool mayGrow)
    {
        var files = new DiskShare { ChainBytes = 500 * Megabyte, NextBytes = 500 * Megabyte };
        var log = new LogFiles(5 * SegmentBytes, UnusedBytes: 0);

        var balance = new DiskBalance(520 * Megabyte, freeLogBytes, files, log, SegmentBytes);

        Assert.Equal(mayGrow, balance.SurplusBytes > 0);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(9, false)]
    public void Snapshots_leave_the_log_room_to_record_those_of_all_groups(int groups, bool fits)
    {
        var log = new LogFiles(8192, UnusedBytes: 0) { Groups = groups };

        var balance = new DiskBalance(FreeBytes: 13_000, null, default, log, SegmentBytes);

        Assert.Equal(fits, balance.Fits(DiskUse.Snapshot, 10_000));
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(500, false)]
    public void Commands_do_not_count_on_a_snapshot_that_only_their_batch_would_free(long replaced, bool fit)
    {
        var files = new DiskShare
        {
            ChainBytes = 500 * Megabyte,
            SpareBytes = 500 * Megabyte,
            ReplacedBytes = replaced * Megabyte,
        };

        var balance = new DiskBalance(3 * Megabyte, null, files, new LogFiles(SegmentBytes, 0), SegmentBytes);

        Assert.Equal(fit, balance.FitsCommands(4 * Megabyte));
    }

    [Theory]
    [InlineData(5, true)]
    [InlineData(6, false)]
    public void Commands_do_not_count_on_the_rest_of_a_segment_that_is_too_short_for_them(long megabytes, bool fit)
    {
        var files = new DiskShare { ChainBytes = 500 * Megabyte };
        var log = new LogFiles(SegmentBytes, UnusedBytes: 5 * Megabyte);

        var balance = new DiskBalance(4 * Megabyte, null, files, log, SegmentBytes);

        Assert.Equal(fit, balance.FitsCommands(megabytes * Megabyte));
    }

    [Theory]
    [InlineData(150, "")]
    [InlineData(250, "Backups")]
    [InlineData(350, "Backups Spills")]
    [InlineData(550, "Backups Spills Transfers Receptions")]
    public void Spare_files_give_way_in_order_and_only_as_needed(long megabytes, string gone) => Run(async disk =>
    {
        await disk.Account.TakeAsync(DiskUse.Snapshot, megabytes * Megabyte);

        Assert.Equal(gone, string.Join(' ', disk.Gone));
    });

    [Fact]
    public void Nothing_gives_way_to_a_backup_or_a_spill_and_no_reception_to_another() => Run(async disk =>
    {
        await Assert.ThrowsAsync<DiskFullException>(() => disk.TakeAsync(DiskUse.OptionalSnapshot, 190));
        await Assert.ThrowsAsync<DiskFullException>(() => disk.TakeAsync(DiskUse.Spill, 160));
        Assert.Empty(disk.Gone);

        await Assert.ThrowsAsync<DiskFullException>(() => disk.TakeAsync(DiskUse.Reception, 550));

        Assert.DoesNotContain(SpareFiles.Receptions, disk.Gone);
    });

    [Fact]
    public void Changes_and_spills_leave_the_room_of_a_full_snapshot() => Run(async disk =>
    {
        disk.Needs = new DiskShare { NextBytes = 550 * Megabyte, ClaimedBytes = 140 * Megabyte };

        await Assert.ThrowsAsync<DiskFullException>(() => disk.TakeAsync(DiskUse.Changes, 55));
        await Assert.ThrowsAsync<DiskFullException>(() => disk.TakeAsync(DiskUse.Spill, 15));
        await disk.TakeAsync(DiskUse.Changes, 40);

        Assert.Empty(disk.Gone);
    });

    [Fact]
    public void A_measurement_that_finds_little_space_wakes_an_idle_node() => Run(async disk =>
    {
        var requests = 0;
        disk.Account.RoundRequested += () => requests++;
        await disk.Account.MeasureAsync();
        Assert.Equal(0, requests);

        disk.Needs = new DiskShare { NextBytes = 550 * Megabyte };
        await disk.Account.MeasureAsync();

        Assert.Equal(1, requests);
    });

    [Fact]
    public void A_measurement_does_not_forget_the_part_of_a_blank_segment_that_is_not_written_yet() =>
        Rig.Run(async rig =>
        {
            const int DiskBytes = 100_000;
            const int BlankBytes = 16_384;
            var disk = (SimStorage)rig.Host.Storage;
            var account = new DiskAccount(BlankBytes, rig.Platform with
            {
                FreeDiskBytes = () => disk.MeasureAsync(() => DiskBytes - disk.Volume.UsedBytes),
            });
            await account.MeasureAsync();
            var options = new StorageOptions { Sizes = new() { UnflushedBytes = BlankBytes / 4 } };

            var creating = new BlankSegments(rig.Platform.Disk, options, account).TryCreateAsync(BlankBytes);

            do
            {
                await account.MeasureAsync();
                Assert.Equal(DiskBytes - BlankBytes, account.Balance.FreeBytes);
            }
            while (!creating.IsCompleted);
        });

    private static void Run(Func<TightDisk, Task> test) => Rig.Run(async rig =>
    {
        var disk = new TightDisk(rig);
        await disk.Account.MeasureAsync();
        await test(disk);
    });

    /// <summary>Has 200 MB free, and 100 MB in each of four kinds of spare files.</summary>
    private sealed class TightDisk : IDiskTenant
    {
        private const long KindBytes = 100 * Megabyte;

        public TightDisk(Rig rig)
        {
            var platform = rig.Platform with { FreeDiskBytes = () => new((2 + Gone.Count) * KindBytes) };
            Account = new DiskAccount(SegmentBytes, platform);
            Account.Add(this);
        }

        public DiskAccount Account { get; }

        public List<SpareFiles> Gone { get; } = [];

        public DiskShare Needs { get; set; }

        public DiskShare Share => Needs with
        {
            SpareBytes = (3 - Gone.Count(files => files != SpareFiles.Receptions)) * KindBytes,
            ReceivedBytes = Gone.Contains(SpareFiles.Receptions) ? 0 : KindBytes,
        };

        public Task TakeAsync(DiskUse use, long megabytes) => Account.TakeAsync(use, megabytes * Megabyte).AsTask();

        public Task GiveWayAsync(SpareFiles files)
        {
            if (files != SpareFiles.Obsolete && !Gone.Contains(files))
                Gone.Add(files);
            return Task.CompletedTask;
        }
    }
}
