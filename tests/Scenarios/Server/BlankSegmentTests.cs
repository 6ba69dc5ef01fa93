using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>The next segment must be ready before the log needs it. A segment holds about 30 entries here.</summary>
public sealed class BlankSegmentTests
{
    private LabReplica _lab = null!;
    private HeldDisk _disk = null!;

    [Fact]
    public void The_log_gets_its_blanks_in_advance_while_a_deletion_hangs() => Rig.Run(async rig =>
    {
        await StartAsync(rig, snapshotEvery: 10);
        _disk.MayDelete = new TaskCompletionSource().Task;
        await AppendAsync(entries: 30);
        Assert.True(_disk.WasAskedToDelete);

        // A blank that is made only when its segment is needed has another name before the append returns.
        var blanks = new HashSet<string>();
        for (var entry = 0; entry < 100; entry++)
        {
            await AppendAsync(entries: 1);
            blanks.UnionWith(await ListBlanksAsync());
        }

        Assert.InRange(blanks.Count, 3, 4);
    });

    /// <summary>On a saturated disk, a blank is nearly always in progress. The log would grow meanwhile.</summary>
    [Fact]
    public void A_snapshot_does_not_wait_for_a_blank() => Rig.Run(async rig =>
    {
        await StartAsync(rig, snapshotEvery: 20);
        _disk.MayOpenBlank = new TaskCompletionSource().Task;

        await AppendAsync(entries: 24);

        await rig.UntilAsync(() => _lab.Raft.Snapshot.Index.Value == 20, Rig.Moment);
    });

    [Fact]
    public void A_roll_takes_the_blank_in_progress_and_the_next_blank_begins_at_once() => Rig.Run(async rig =>
    {
        await StartAsync(rig, snapshotEvery: 1_000);
        var blank = new TaskCompletionSource();
        _disk.MayOpenBlank = blank.Task;
        await AppendAsync(entries: 34);

        blank.SetResult();
        await rig.SleepAsync(Rig.Ms(20));

        Assert.Equal(["blank.2.tmp"], await ListBlanksAsync());
        Assert.Contains(SegmentHeader.FileName(2), await _disk.ListAsync());
    });

    private static bool IsBlank(string name) => name.StartsWith(BlankSegment.Prefix, StringComparison.Ordinal);

    private Task StartAsync(Rig rig, int snapshotEvery)
    {
        _lab = new LabReplica(rig);
        return _lab.StartAsync(
            members: 3,
            options => options with { SnapshotEveryEntries = snapshotEvery },
            inner => _disk = new HeldDisk(inner));
    }

    private async Task AppendAsync(int entries)
    {
        for (var entry = 0; entry < entries; entry++)
            await _lab.FollowAsync(new NodeId(2), new Term(1), new byte[1024]);
    }

    private async Task<string[]> ListBlanksAsync() => [.. (await _disk.ListAsync()).Where(IsBlank)];

    private sealed class HeldDisk(IDisk disk) : IDisk
    {
        public Task MayDelete { get; set; } = Task.CompletedTask;

        public Task MayOpenBlank { get; set; } = Task.CompletedTask;

        public bool WasAskedToDelete { get; private set; }

        public ValueTask<IReadOnlyList<string>> ListAsync() => disk.ListAsync();

        public async ValueTask<IDiskFile> OpenAsync(string name)
        {
            if (IsBlank(name))
                await MayOpenBlank;
            return await disk.OpenAsync(name);
        }

        public ValueTask RenameAsync(string from, string to) => disk.RenameAsync(from, to);

        public async ValueTask DeleteAsync(string name)
        {
            WasAskedToDelete = true;
            await MayDelete;
            await disk.DeleteAsync(name);
        }

        public ValueTask FlushDirectoryAsync() => disk.FlushDirectoryAsync();
    }
}
