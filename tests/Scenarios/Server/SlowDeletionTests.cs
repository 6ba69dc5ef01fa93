using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Scenarios.Rigs;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Replicas;

public sealed class SlowDeletionTests
{
    [Fact]
    public void The_log_gets_its_blank_segments_in_advance_while_a_deletion_hangs() => Rig.Run(async rig =>
    {
        var lab = new LabReplica(rig);
        HangingDisk? disk = null;
        await lab.StartAsync(
            members: 3, options => options with { SnapshotEveryEntries = 10 }, inner => disk = new HangingDisk(inner));
        for (var entries = 0; entries < 100 && !disk!.Hangs; entries++)
            await AppendAsync();
        Assert.True(disk!.Hangs);

        // A blank that is made only when its segment is needed has another name before the append returns.
        var blanks = new HashSet<string>();
        for (var entries = 0; entries < 100; entries++)
        {
            await AppendAsync();
            var names = await disk.ListAsync();
            blanks.UnionWith(names.Where(name => name.StartsWith(BlankSegment.Prefix, StringComparison.Ordinal)));
        }

        Assert.InRange(blanks.Count, 3, 4);

        Task AppendAsync() => lab.FollowAsync(new NodeId(2), new Term(1), new byte[1024]);
    });

    private sealed class HangingDisk(IDisk disk) : IDisk
    {
        public bool Hangs { get; private set; }

        public ValueTask<IReadOnlyList<string>> ListAsync() => disk.ListAsync();

        public ValueTask<IDiskFile> OpenAsync(string name) => disk.OpenAsync(name);

        public ValueTask RenameAsync(string from, string to) => disk.RenameAsync(from, to);

        public ValueTask DeleteAsync(string name)
        {
            Hangs = true;
            return new ValueTask(new TaskCompletionSource().Task);
        }

        public ValueTask FlushDirectoryAsync() => disk.FlushDirectoryAsync();
    }
}
