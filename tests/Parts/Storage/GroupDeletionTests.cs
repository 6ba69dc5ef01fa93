using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>The deletion of a group frees its space, and never harms another group.</summary>
public sealed class GroupDeletionTests
{
    private const int Entries = 12;
    private static readonly StorageOptions _options = new() { SegmentBytes = 4096, SnapshotChunkBytes = 512 };
    private static readonly GroupId _kept = new(1);
    private static readonly GroupId _deleted = new(2);

    private StorageBench _lives = new();

    [Fact]
    public void A_power_loss_during_a_deletion_leaves_all_of_a_group_or_nothing()
    {
        var (unchanged, gone) = (0, 0);
        for (var (operations, finished) = (1, false); !finished; operations++)
        {
            var choices = new EveryChoice();
            do
            {
                _lives = new StorageBench();
                _lives.Volume.Faults.MeanLatency = TimeSpan.FromMilliseconds(1);
                Assert.True(_lives.Run(FillAsync));
                finished = _lives.Run(DeleteAsync, operations);
                _lives.Volume.LosePower(choices);
                Assert.True(_lives.Run(async disk =>
                {
                    using var storage = await OpenAsync(disk);
                    var isGone = !storage.Unopened.Contains(_deleted);
                    Assert.True(isGone || !finished);
                    _ = isGone ? gone++ : unchanged++;
                    await CheckAsync(storage, _kept);
                    if (!isGone)
                        await CheckAsync(storage, _deleted);
                    Assert.Equal(isGone ? 1 : 2, _lives.Volume.Files.Keys.Count(IsSnapshot));
                }));
            }
            while (choices.Next());
        }

        Assert.True(unchanged > 0 && gone > 0);
    }

    [Fact]
    public void A_group_whose_snapshot_does_not_open_is_not_taken_for_a_deleted_one()
    {
        Assert.True(_lives.Run(FillAsync));
        var files = _lives.Files;
        foreach (var name in files.Names.Where(one => one.StartsWith(SnapshotHeader.Prefix, StringComparison.Ordinal)))
            files.Delete(name);

        Assert.True(_lives.Run(async disk =>
        {
            using var storage = await OpenAsync(disk);
            foreach (var start in new[] { FirstStart.Refused, FirstStart.Refused, FirstStart.Joins })
                await Assert.ThrowsAsync<CorruptStorageException>(() => storage.OpenGroupAsync(_kept, start));
        }));
    }

    [Fact]
    public void A_deleted_group_can_begin_again()
    {
        Assert.True(_lives.Run(FillAsync));
        Assert.True(_lives.Run(async disk =>
        {
            using var storage = await OpenAsync(disk);
            await storage.DeleteGroupAsync(_deleted);
            await Assert.ThrowsAsync<MissingStorageException>(
                () => storage.OpenGroupAsync(_deleted, FirstStart.Refused));
            var (group, state) = await storage.OpenGroupAsync(_deleted, FirstStart.Joins);
            Assert.Equal((default, SnapshotId.None, 0), (state.HardState, state.Snapshot, state.Entries.Count));
            group.Append(new(1, StorageWriteKind.HardState) { HardState = new(new(1), new(3)) });
            await group.FlushAsync();
        }));
        Assert.True(_lives.Run(async disk =>
        {
            using var storage = await OpenAsync(disk);
            var (_, state) = await storage.OpenGroupAsync(_deleted, FirstStart.Refused);
            Assert.Equal(new HardState(new(1), new(3)), state.HardState);
            await CheckAsync(storage, _kept);
        }));
    }

    [Fact]
    public void A_deleted_group_no_longer_keeps_old_segments()
    {
        Assert.True(_lives.Run(FillAsync));
        Assert.True(_lives.Run(async disk =>
        {
            using var storage = await OpenAsync(disk);
            var before = Segments();
            await storage.DeleteGroupAsync(_deleted);
            await storage.DeleteGroupAsync(_kept);
            await storage.MaintainAsync();
            Assert.Equal((4, 1), (before, Segments()));
        }));

        int Segments() => _lives.Volume.Files.Keys.Count(name => name.StartsWith("wal-", StringComparison.Ordinal));
    }

    private static bool IsSnapshot(string name) => name.StartsWith("snapshot", StringComparison.Ordinal);

    private static Task<NodeStorage> OpenAsync(IDisk disk) =>
        NodeStorage.OpenAsync(disk, _options, StorageBench.Identity, isNew: true);

    private static async Task DeleteAsync(IDisk disk)
    {
        using var storage = await OpenAsync(disk);
        await storage.DeleteGroupAsync(_deleted);
    }

    /// <summary>Writes both groups in turns, so that they share several segments, and a snapshot of each.</summary>
    private static async Task FillAsync(IDisk disk)
    {
        using var storage = await OpenAsync(disk);
        Persister[] groups =
        [
            (await storage.OpenGroupAsync(_kept, FirstStart.Joins)).Persister,
            (await storage.OpenGroupAsync(_deleted, FirstStart.Joins)).Persister,
        ];
        foreach (var group in groups)
            group.Append(new(1, StorageWriteKind.HardState) { HardState = new(new(5), new(1)) });
        for (var index = 1; index <= Entries; index++)
        {
            foreach (var group in groups)
            {
                var entry = StorageBench.Entry(index, new(5), 500);
                group.Append(new(index + 1, StorageWriteKind.Append) { Entries = new[] { entry } });
            }

            await groups[0].FlushAsync();
        }

        var snapshot = new SnapshotId(new(2), new(5));
        foreach (var group in groups)
        {
            await group.SaveSnapshotAsync(snapshot, [1, 2, 3]);
            group.Append(
                new(Entries + 2, StorageWriteKind.Compact) { Snapshot = snapshot, CompactThrough = new(1) });
        }

        await groups[0].FlushAsync();
    }

    private static async Task CheckAsync(NodeStorage storage, GroupId group)
    {
        var (_, state) = await storage.OpenGroupAsync(group, FirstStart.Refused);
        Assert.Equal(new HardState(new(5), new(1)), state.HardState);
        Assert.Equal(new SnapshotId(new(2), new(5)), state.Snapshot);
        Assert.Equal(Enumerable.Range(2, Entries - 1), state.Entries.Select(entry => (int)entry.Index.Value));
    }
}
