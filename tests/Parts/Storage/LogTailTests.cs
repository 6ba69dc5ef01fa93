using FsCheck.Xunit;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>What may follow the end of a log, and what a start and <c>inspect</c> make of its last batch.</summary>
public sealed class LogTailTests
{
    private static readonly string _name = SegmentHeader.FileName(1);

    [Property]
    public void A_torn_batch_is_dropped_unless_a_later_write_follows_it(byte bytes, byte kept, byte? strayDistance)
    {
        var bench = new StorageBench();
        bench.Live(async () =>
        {
            await bench.OpenAsync();
            bench.WriteEntries(1, 10);
            await bench.FlushAsync();
            bench.WriteEntries(2, 1 + (2 * bytes));
            await bench.FlushAsync();
        });
        var file = bench.Files.Read(_name);
        var (start, end) = DataFiles.LastBatchIn(_name, file);
        file.AsSpan(Math.Min(start + BatchHeader.Bytes + kept, end - 1)..end).Clear();
        if (strayDistance is { } distance)
            file[end + (3 * distance)] = 1;
        bench.Files.Write(_name, file);

        Assert.True(bench.Run(async disk =>
        {
            var finding = await StorageInspection.DescribeAsync(disk).LastAsync();
            var opening = Persister.OpenAsync(disk, bench.Options, StorageBench.Identity, FirstStart.Refused);
            if (strayDistance is null)
            {
                Assert.Contains($"at {start} was interrupted", finding);
                Assert.Single((await opening).State.Entries);
                return;
            }

            Assert.Contains($"damaged at {start}", finding);
            await Fails.WithAsync<CorruptStorageException>(_name, () => opening);
            Assert.Equal(file, bench.Files.Read(_name));
        }));
    }

    /// <summary>The log is in term 2, has a snapshot at index 2, and ends at 4.</summary>
    [Theory]
    [InlineData(3, 1, 4, 2, true)]
    [InlineData(5, 2, 6, 2, true)]
    [InlineData(2, 1, 3, 1, false)]
    [InlineData(6, 2, 7, 2, false)]
    [InlineData(5, 2, 7, 2, false)]
    [InlineData(5, 2, 6, 1, false)]
    [InlineData(5, 2, 6, 3, false)]
    public void Entries_must_continue_the_log_in_order(int index, int term, int nextIndex, int nextTerm, bool fits)
    {
        var log = new LogSummary(new HardState(new Term(2), default), new SnapshotId(new(2), new(1)), new LogIndex(4));
        LogEntry[] entries = [StorageBench.Entry(index, new(term), 1), StorageBench.Entry(nextIndex, new(nextTerm), 1)];

        Assert.Equal(fits, log.Objection(new StorageWrite(0, StorageWriteKind.Append) { Entries = entries }) is null);
    }
}
