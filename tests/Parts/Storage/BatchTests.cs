using System.Buffers.Binary;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

public sealed class BatchTests
{
    [Fact]
    public void Batches_of_large_values_reuse_their_buffers()
    {
        var (batch, group) = (new Batch(), new GroupLog(GroupId.First));
        Fill();
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 10; i++)
            Fill();
        // Ten batches of 16 MB. Each once allocated twice as much.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 32 << 20);

        void Fill()
        {
            for (var i = 1; i <= 16; i++)
                batch.Add(group, new(i, StorageWriteKind.Append) { Entries = new[] { _entry } });
            Assert.Equal(16 << 20, batch.Seal(1, 0, 0, 0, out _).WrittenCount & ~0xFFFFF);
            batch.Clear();
        }
    }

    [Fact]
    public void A_batch_of_large_values_needs_no_large_array()
    {
        var (batch, group) = (new Batch(), new GroupLog(GroupId.First));
        batch.Add(group, new(1, StorageWriteKind.Append) { Entries = Enumerable.Repeat(_entry, 8).ToArray() });

        var bytes = batch.Seal(1, 0, 0, 0, out _);

        Assert.All(Enumerable.Range(0, bytes.Chunks), chunk => Assert.InRange(bytes[chunk].Length, 1, 1 << 20));
    }

    /// <summary>The first entry ends shortly before, at and after the end of the first chunk.</summary>
    [Fact]
    public async Task Entries_survive_a_restart_wherever_the_chunks_of_their_batch_end()
    {
        for (var length = (1 << 20) - 100; length < (1 << 20) - 40; length += 5)
        {
            var bench = new StorageBench(new StorageOptions { SegmentBytes = 64 * 1024 });
            await bench.OpenAsync();
            bench.WriteTerm(1);
            bench.WriteEntries(1, length, 3, 1 << 21);
            await bench.FlushAsync();
            bench.WriteEntries(4, 10);
            await bench.FlushAsync();

            var entries = (await bench.OpenAsync()).State.Entries;

            Assert.Equal([length, 3, 1 << 21, 10], entries.Select(entry => entry.Data.Length));
        }
    }

    /// <summary>
    /// The bytes: kind, group (4), first index (8), number of entries (4); each entry's term (8), kind, length (4).
    /// </summary>
    [Theory]
    [InlineData(13, 0)]
    [InlineData(13, 3)]
    [InlineData(13, int.MaxValue)]
    [InlineData(26, -1)]
    [InlineData(26, 1000)]
    public void A_record_with_an_impossible_number_is_refused(int offset, int number)
    {
        var buffer = new BatchBuffer();
        var entries = new[] { StorageBench.Entry(1, new(1), 10), StorageBench.Entry(2, new(1), 10) };
        RecordCodec.Encode(GroupId.First, new(0, StorageWriteKind.Append) { Entries = entries }, buffer);
        Assert.True(CanRead(buffer[0].Span));

        BinaryPrimitives.WriteInt32LittleEndian(buffer[0].Span[offset..], number);

        Assert.False(CanRead(buffer[0].Span));

        static bool CanRead(ReadOnlySpan<byte> bytes) => RecordCodec.TryDecode(ref bytes, out _, out _);
    }

    [Fact]
    public void A_buffer_is_not_copied_for_each_small_record()
    {
        var buffer = new BatchBuffer();
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 1000; i++)
            buffer.Take(100);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 5 * buffer.WrittenCount);
    }

    private static readonly LogEntry _entry = new(new(1), new(1), EntryKind.Command, new byte[1 << 20]);
}
