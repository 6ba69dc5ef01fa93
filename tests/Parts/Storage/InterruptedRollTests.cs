using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>A crash has left a third segment that has its header, but no batch.</summary>
public sealed class InterruptedRollTests
{
    private readonly SimDisk _disk =
        new(new Scheduler(new Trace()), null, new SimVolume(), new Decisions(1).Stream(Concern.Disk));

    [Fact]
    public async Task The_log_ends_in_the_second_segment()
    {
        await InterruptAsync();

        Assert.Equal(2, (await OpenAsync()).State.Entries[^1].Index.Value);
    }

    [Fact]
    public async Task A_log_without_the_second_segment_is_refused()
    {
        await InterruptAsync();
        await _disk.DeleteAsync(SegmentHeader.FileName(2));

        var refusal = await Assert.ThrowsAsync<CorruptStorageException>(OpenAsync);

        Assert.Equal(SegmentHeader.FileName(2), refusal.FileName);
        Assert.Contains(SegmentHeader.FileName(3), await _disk.ListAsync());
    }

    private async Task InterruptAsync()
    {
        using (var persister = (await OpenAsync()).Persister)
        {
            persister.Append(new(1, StorageWriteKind.HardState) { HardState = new(new(1), default) });
            for (var index = 1; index <= 3; index++)
            {
                var entry = StorageBench.Entry(index, new(1), 3000);
                persister.Append(new(index + 1, StorageWriteKind.Append) { Entries = new[] { entry } });
                await persister.FlushAsync();
            }
        }

        using var file = await _disk.OpenAsync(SegmentHeader.FileName(3));
        var bytes = new byte[file.Length];
        Assert.Equal(bytes.Length, await file.ReadAsync(0, bytes));
        var header = SegmentHeader.Decode(bytes, "third", 3, StorageBench.Identity, out _);
        file.Write(header.Bytes, new byte[bytes.Length - header.Bytes]);
        await file.FlushAsync();
    }

    private Task<Recovered> OpenAsync() =>
        Persister.OpenAsync(_disk, new() { SegmentBytes = 4096 }, StorageBench.Identity, FirstStart.Joins);
}
