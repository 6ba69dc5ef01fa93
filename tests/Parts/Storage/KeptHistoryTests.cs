using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Consensus;
using RaftKv.Hosting.Disk;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>The kept history stays within its limit, gives way on a full disk, and never fails its node.</summary>
public sealed class KeptHistoryTests : IDisposable
{
    private const int FileBytes = 100;

    private readonly TemporaryDirectory _directory = new();
    private readonly Folder _folder = new();
    private long _capacityBytes = 10_000;

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task The_oldest_files_go_first_also_after_a_restart()
    {
        await ReleaseAsync(Open(maxBytes: 300), 1, 2, 3, 4);
        await ReleaseAsync(Open(maxBytes: 300), 5);
        Assert.Equal([Kept(3), Kept(4), Kept(5)], _folder.Names);
    }

    [Fact]
    public async Task A_new_file_gets_the_space_of_the_history()
    {
        var disk = Open(maxBytes: 1000);
        await ReleaseAsync(disk, 1, 2, 3, 4);
        _capacityBytes = 500;
        using var file = await disk.OpenAsync("snapshot.tmp");
        Assert.Equal([Kept(4)], _folder.Names);
    }

    [Fact]
    public async Task A_file_that_cannot_be_kept_is_deleted()
    {
        _folder.FailsToMove = true;
        await ReleaseAsync(Open(maxBytes: 1000), 1);
        Assert.Empty(_folder.Names);
        Assert.Empty(Directory.GetFiles(_directory.Path));
    }

    [Fact]
    public async Task A_held_file_is_kept_by_a_retry()
    {
        var deletions = new DeferredDeletions(Open(maxBytes: 1000));
        _folder.IsFileHeld = true;
        await deletions.DeleteAsync(Snapshot(1));
        _folder.IsFileHeld = false;
        await deletions.RetryAsync();
        Assert.EndsWith(Snapshot(1), Assert.Single(_folder.Names), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Files_that_cannot_be_deleted_do_not_pile_up()
    {
        _folder.FailsToDelete = true;
        await ReleaseAsync(Open(maxBytes: 100), 1, 2, 3, 4);
        Assert.Equal([Kept(1), Kept(2)], _folder.Names);
    }

    [Fact]
    public async Task Only_a_compacted_segment_is_kept()
    {
        var disk = Open(maxBytes: 1000);
        foreach (var sequence in (int[])[1, 2, 3])
            await File.WriteAllBytesAsync(_directory.File(SegmentHeader.FileName(sequence)), new byte[FileBytes]);
        foreach (var sequence in (int[])[3, 1, 2])
            await disk.DeleteAsync(SegmentHeader.FileName(sequence));
        Assert.Equal([HistoryNames.Of(1, SegmentHeader.FileName(1))], _folder.Names);
    }

    private static string Snapshot(int index) => SnapshotHeader.FileName(GroupId.First, new(new(index), new(1)));

    private static string Kept(int index) => HistoryNames.Of(index, Snapshot(index));

    private KeptHistory Open(long maxBytes) => new(
        new PlainFiles(_directory.Path, isReadOnly: false),
        () => new(_capacityBytes - (FileBytes * _folder.Names.Count)), new HistoryOptions(_folder, maxBytes), FileBytes,
        NullLogger.Instance);

    private async Task ReleaseAsync(KeptHistory disk, params int[] snapshots)
    {
        foreach (var name in snapshots.Select(Snapshot))
        {
            await File.WriteAllBytesAsync(_directory.File(name), new byte[FileBytes]);
            await disk.DeleteAsync(name);
        }
    }

    private sealed class Folder : IHistoryFolder
    {
        public List<string> Names { get; } = [];

        public bool FailsToMove { get; set; }

        public bool FailsToDelete { get; set; }

        public bool IsFileHeld { get; set; }

        public Task<IReadOnlyList<(string Name, long Bytes)>> ListAsync() =>
            Task.FromResult<IReadOnlyList<(string, long)>>([.. Names.Select(name => (name, (long)FileBytes))]);

        public Task MoveInAsync(string name, string keptName) => IsFileHeld
            ? Task.FromException(new IOException("the file is held", SharingViolation.Code))
            : Change(FailsToMove, () => Names.Add(keptName));

        public Task DeleteAsync(string keptName) => Change(FailsToDelete, () => Names.Remove(keptName));

        private static Task Change(bool fails, Action change)
        {
            if (fails)
                return Task.FromException(new IOException("the disk fails"));
            change();
            return Task.CompletedTask;
        }
    }
}
