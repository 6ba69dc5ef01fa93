using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>A start has cleared the header of a torn batch, but its last flush has failed.</summary>
public sealed class HiddenTailTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void The_next_start_clears_the_header_on_the_disk(int segments)
    {
        var bench = new StorageBench();
        Assert.True(bench.Run(async disk =>
        {
            var (log, _) = await (await OpenAsync(disk)).OpenGroupAsync(GroupId.First, FirstStart.Joins);
            LogEntry[] entries = [new(new(1), Term.Zero, EntryKind.Command, new byte[segments * 2000])];
            log.Append(new(1, StorageWriteKind.Append) { Entries = entries });
            await log.FlushAsync();
            var file = bench.Volume.Files[SegmentHeader.FileName(segments)];
            HideTornHeader(file);

            await OpenAsync(disk);

            // A power loss may also bring back a file that the start has deleted.
            var durable = new byte[file.Length];
            file.AfterPowerLoss(bench.Latencies).Read(0, durable);
            bench.Files.Write(file.Name, durable);
            await OpenAsync(disk);
            Assert.Equal(0, durable[SegmentHeader.SectorBytes]);
        }));
    }

    private static void HideTornHeader(SimFile file)
    {
        file.Write(SegmentHeader.SectorBytes, [1, .. new byte[file.Length - SegmentHeader.SectorBytes - 1]]);
        file.Flush();
        file.Write(SegmentHeader.SectorBytes, [0]);
        file.FailFlush();
    }

    private static Task<NodeStorage> OpenAsync(SimDisk disk) =>
        NodeStorage.OpenAsync(disk, new() { SegmentBytes = 4096 }, new("c", new NodeId(1)), isNew: true);
}
