using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>Several groups in the log of one node.</summary>
public sealed class GroupTests
{
    private readonly StorageBench _bench = new();

    [Fact]
    public void Many_groups_share_an_fsync_and_recover_their_own_writes()
    {
        // More than fit into the first sector of a segment.
        const int Groups = 20;
        var world = new SimWorld(1);
        var disk = new SimStorage(world.Scheduler, world.Decisions.Stream(Concern.Disk));
        disk.Volume.Faults.MeanLatency = TimeSpan.FromMilliseconds(1);
        var done = false;
        var node = world.AddNode("n1", platform => _ = Write(platform), disk);
        node.Start();
        Assert.True(world.RunUntil(() => done, TimeSpan.FromMinutes(1)), $"{world.Failure}");

        async Task Write(NodePlatform platform)
        {
            var storage = await OpenAsync(platform.Disk);
            var groups = new List<Persister>();
            for (var id = 0; id < Groups; id++)
                groups.Add((await storage.OpenGroupAsync(new GroupId(id), FirstStart.Joins)).Persister);
            for (var index = 1; index <= 5; index++)
            {
                var began = platform.Time.GetTimestamp();
                for (var id = 0; id < Groups; id++)
                    GroupTests.Write(groups[id], index, id);
                foreach (var flush in groups.Select(group => group.FlushAsync().AsTask()).ToArray())
                    await flush;
                // The flush of each group alone would take 20 ms on average.
                Assert.InRange(platform.Time.GetElapsedTime(began).TotalMilliseconds, 0, 10);
            }

            storage.Dispose();
            storage = await OpenAsync(platform.Disk);
            Assert.Equal(Enumerable.Range(0, Groups), storage.Unopened.Select(group => group.Value));
            for (var id = 0; id < Groups; id++)
            {
                var (_, state) = await storage.OpenGroupAsync(new GroupId(id), FirstStart.Refused);
                Assert.Equal(new HardState(new(5), new(id + 1)), state.HardState);
                Assert.All(state.Entries, entry => Assert.Equal(id, entry.Data.Length));
                Assert.Equal(5, state.Entries.Count);
            }

            done = true;
        }
    }

    [Fact]
    public async Task A_group_that_lost_its_data_is_refused()
    {
        using var storage = await OpenAsync();
        await storage.OpenGroupAsync(new GroupId(3), FirstStart.Joins);
        await Assert.ThrowsAsync<MissingStorageException>(
            () => storage.OpenGroupAsync(new GroupId(4), FirstStart.Refused));
    }

    [Fact]
    public async Task A_group_remembers_its_first_configuration()
    {
        var founding = FirstStart.Founds(new([new(new(1), "one", MemberRole.Voter)]));
        using (var storage = await OpenAsync())
            await storage.OpenGroupAsync(new GroupId(1), founding);

        using var again = await OpenAsync();
        var (_, state) = await again.OpenGroupAsync(new GroupId(1), FirstStart.Refused);

        Assert.Equal(EntryKind.Configuration, Assert.Single(state.Entries).Kind);
    }

    [Fact]
    public async Task A_group_opens_again_with_its_own_snapshot()
    {
        using var storage = await OpenAsync();
        GroupId[] ids = [new(1), new(2)];
        foreach (var id in ids)
        {
            using var group = (await storage.OpenGroupAsync(id, FirstStart.Joins)).Persister;
            for (var index = 1; index <= id.Value; index++)
                Write(group, index, 100);
            await CompactAsync(group, id.Value);
            await group.FlushAsync();
            await storage.CloseGroupAsync(id, []);
        }

        foreach (var id in ids)
        {
            var (group, state) = await storage.OpenGroupAsync(id, FirstStart.Refused);
            Assert.Equal(id.Value, state.Snapshot.Index.Value);
            Assert.Equal([1, 2, 3], await group.LoadSnapshotAsync(state.Snapshot));
        }
    }

    [Fact]
    public async Task An_idle_group_does_not_keep_old_segments_of_a_busy_one()
    {
        var storage = await OpenAsync();
        var idle = (await storage.OpenGroupAsync(new GroupId(1), FirstStart.Joins)).Persister;
        var busy = (await storage.OpenGroupAsync(new GroupId(2), FirstStart.Joins)).Persister;
        var moves = 0;
        var entries = new[] { Write(idle, 1, 100), Write(idle, 2, 100) };
        idle.MoveWanted = () =>
        {
            moves++;
            _ = idle.MoveAsync(entries);
        };
        for (var index = 1; index <= 200; index++)
        {
            Write(busy, index, 500);
            await busy.FlushAsync();
            await busy.MaintainAsync();
            if (index % 10 == 0)
                await CompactAsync(busy, index);
        }

        Assert.InRange(moves, 2, 10);
        Assert.InRange(_bench.Volume.Files.Keys.Count(name => name.StartsWith("wal-", StringComparison.Ordinal)), 1, 8);
        storage.Dispose();
        var (_, state) = await (await OpenAsync()).OpenGroupAsync(new GroupId(1), FirstStart.Refused);
        Assert.Equal(entries.Select(entry => entry.Index), state.Entries.Select(entry => entry.Index));
        Assert.Equal(new HardState(new(2), new(101)), state.HardState);
    }

    [Fact]
    public void A_closed_group_moves_while_the_log_rolls_on_a_tight_disk()
    {
        var world = new SimWorld(1);
        var disk = new SimStorage(world.Scheduler, world.Decisions.Stream(Concern.Disk));
        Task? writing = null;
        world.AddNode("n1", platform => writing = WriteAsync(platform), disk).Start();

        Assert.True(world.RunUntil(() => writing is { IsCompleted: true }, TimeSpan.FromMinutes(1)));
        Assert.Null(writing!.Exception);

        async Task WriteAsync(NodePlatform platform)
        {
            // No whole segment fits, so none is prepared, and it is the roll that asks the groups to move.
            var account = new DiskAccount(4096, platform with { FreeDiskBytes = () => new(6_000) });
            await account.MeasureAsync();
            _bench.Options = _bench.Options with { Account = account };
            var storage = await OpenAsync(platform.Disk);
            var closed = (await storage.OpenGroupAsync(new GroupId(1), FirstStart.Joins)).Persister;
            var busy = (await storage.OpenGroupAsync(new GroupId(2), FirstStart.Joins)).Persister;
            var entry = Write(closed, 1, 1_000);
            await storage.CloseGroupAsync(new GroupId(1), [entry]);
            for (var index = 1; index <= 40; index++)
            {
                Write(busy, index, 500);
                await busy.FlushAsync();
                await CompactAsync(busy, index);
                await busy.MaintainAsync();
            }

            Assert.InRange(storage.OldestSegment, 2, long.MaxValue);
            await storage.FlushAsync();
            storage.Dispose();
            using var again = await OpenAsync(platform.Disk);
            Assert.Equal(entry.Index, Assert.Single(again.EntriesOf(new GroupId(1))).Index);
        }
    }

    [Fact]
    public void A_received_snapshot_that_has_room_at_its_first_piece_has_room_for_all() => Rig.Run(async rig =>
    {
        const int PieceBytes = 4_096;
        const int Pieces = 5;
        var disk = (SimStorage)rig.Host.Storage;
        var sizeBytes = 1_000_000L;
        var account = new DiskAccount(4096, rig.Platform with
        {
            FreeDiskBytes = () => disk.MeasureAsync(() => sizeBytes - disk.Volume.UsedBytes),
        });
        _bench.Options = _bench.Options with { Account = account };
        using var storage = await OpenAsync(rig.Platform.Disk);
        var group = (await storage.OpenGroupAsync(new GroupId(1), FirstStart.Joins)).Persister;
        await account.MeasureAsync();
        sizeBytes -= account.Balance.RoomFor(DiskUse.Reception)
            - SnapshotHeader.FileBytesFor(Pieces * PieceBytes, group.ChunkBytes);
        await account.MeasureAsync();

        for (var offset = 0; offset < (Pieces - 1) * PieceBytes; offset += PieceBytes)
        {
            var receipt = await group.StoreChunkAsync(
                new(new(2), new(1)), offset, Pieces * PieceBytes, new byte[PieceBytes]);
            Assert.Equal(offset + PieceBytes, receipt.NextOffset);
        }
    });

    private Task<NodeStorage> OpenAsync(IDisk? disk = null) => NodeStorage.OpenAsync(
        disk ?? new SimDisk(_bench.Scheduler, null, _bench.Volume, _bench.Latencies), _bench.Options,
        StorageBench.Identity, isNew: true);

    private static LogEntry Write(Persister group, int index, int bytes)
    {
        var entry = StorageBench.Entry(index, new(index), bytes);
        group.Append(new(3 * index, StorageWriteKind.HardState) { HardState = new(new(index), new(bytes + 1)) });
        group.Append(new((3 * index) + 1, StorageWriteKind.Append) { Entries = new[] { entry } });
        return entry;
    }

    private static async Task CompactAsync(Persister group, int index)
    {
        var id = new SnapshotId(new(index), new(index));
        await group.SaveSnapshotAsync(id, [1, 2, 3]);
        group.Append(
            new((3 * index) + 2, StorageWriteKind.Compact) { Snapshot = id, CompactThrough = new(index) });
    }
}
