using RaftKv.Hosting.Disk;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Hosting;

public sealed class ScratchFileTests : IDisposable
{
    private const int Part = WriteBehind.PartBytes;

    private readonly string _path = Path.Combine(Path.GetTempPath(), $"raftkv-{Guid.NewGuid():N}");

    public void Dispose() => File.Delete(_path);

    [Theory]
    [InlineData(2000, 2000)]
    [InlineData(4000, 4096)]
    [InlineData(4096, 4096)]
    [InlineData(9000, 12288)]
    public void A_value_fills_the_blocks_that_its_extent_owns(int valueBytes, int fileBytes)
    {
        using var file = new ScratchFile(_path);
        var space = new ScratchSpace(new ValueMemory(0, () => file));

        space.Write(new byte[valueBytes]);

        file.Read(0, new byte[fileBytes]);
        Assert.Throws<EndOfStreamException>(() => file.Read(fileBytes, new byte[1]));
    }

    [Fact]
    public void A_value_in_a_reused_extent_leaves_its_neighbours_whole()
    {
        using var file = new ScratchFile(_path);
        var space = new ScratchSpace(new ValueMemory(0, () => file));
        int[] lengths = [1024, 1500, 2048, 2049, 4000, 4097, 9000];
        var values = lengths.Concat(lengths).Select((length, i) => Enumerable.Repeat((byte)(i + 1), length).ToArray());
        var stored = values.Select(value => (Value: value, Extent: space.Write(value))).ToArray();

        foreach (var (value, extent) in stored.Take(lengths.Length))
        {
            space.Free(extent, value.Length);
            space.Write(value);
        }

        Assert.All(stored.Skip(lengths.Length), each =>
        {
            var read = new byte[each.Value.Length];
            space.Read(each.Extent, read);
            Assert.Equal(each.Value, read);
        });
    }

    [Fact]
    public void A_read_that_must_not_wait_returns_all_bytes_or_is_refused()
    {
        using IScratchFile file = new ScratchFile(_path);
        file.Write(0, [1, 2, 3]);
        var read = new byte[2];

        // Not every system and file system can say what it has in memory.
        Assert.Equal(file.TryRead(1, read) ? [2, 3] : [0, 0], read);
        Assert.False(file.TryRead(2, read));
    }

    [LinuxFact]
    public async Task Writes_go_to_the_disk_in_parts_and_the_writer_never_waits()
    {
        await File.WriteAllBytesAsync(_path, []);
        using var disk = new ManualResetEventSlim();
        var offsets = new List<long>();
        var behind = new WriteBehind(_path, (file, offset, length) =>
        {
            Assert.True(disk.Wait(TimeSpan.FromMinutes(1)));
            UnixFile.WriteBack(file, offset, length);
            offsets.Add(offset);
        });

        behind.Note(0, Part - 1);
        Assert.True(behind.Pass.IsCompleted);
        behind.Note(2 * Part, 1);
        var first = behind.Pass;
        behind.Note(0, Part);

        Assert.Same(first, behind.Pass);
        disk.Set();
        await first;
        Assert.Equal([0, 2 * Part], offsets);
    }
}
