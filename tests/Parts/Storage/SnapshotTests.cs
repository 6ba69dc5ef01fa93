using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Rigs;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

public sealed class SnapshotTests
{
    private static readonly SnapshotId _id = new(new(30), new(1));
    private static readonly SnapshotId _other = new(new(40), new(1));
    private readonly StorageBench _bench = new();

    [Fact]
    public async Task Chunks_of_two_snapshots_never_mix()
    {
        await _bench.OpenAsync();
        Assert.Equal(new(100, false), await StoreAsync(_id, 0, 100));
        Assert.Equal(new(0, false), await StoreAsync(_other, 100, 50));
        Assert.Equal(new(100, false), await StoreAsync(_id, 200, 50));
        Assert.Equal(new(60, false), await StoreAsync(_other, 0, 60));
        Assert.Equal(new(0, false), await StoreAsync(_id, 100, 50));
        var total = Stream(_other).Length;
        Assert.Equal(new(total, true), await StoreAsync(_other, 60, total - 60));
        Assert.Equal(NaiveLog.Content(_other), await _bench.Persister.LoadSnapshotAsync(_other));
    }

    [Fact]
    public async Task A_repeated_snapshot_chunk_returns_the_expected_offset()
    {
        await _bench.OpenAsync();
        var total = Stream(_id).Length;
        await StoreAsync(_id, 0, 300);
        Assert.Equal(new(300, false), await StoreAsync(_id, 0, 300));
        Assert.Equal(new(300, false), await StoreAsync(_id, 299, 2));
        Assert.Equal(new(total, true), await StoreAsync(_id, 300, total - 300));
        Assert.Equal(new(total, true), await StoreAsync(_id, 0, 300));
        Assert.Equal(NaiveLog.Content(_id), await _bench.Persister.LoadSnapshotAsync(_id));
    }

    [Fact]
    public async Task A_snapshot_chunk_beyond_the_end_is_not_stored()
    {
        await _bench.OpenAsync();
        Assert.Equal(new(0, false), await _bench.Persister.StoreChunkAsync(_id, 0, 10, new byte[11]));
        Assert.Equal(new(11, false), await _bench.Persister.StoreChunkAsync(_id, 0, long.MaxValue, new byte[11]));
        var total = Stream(_id).Length;
        Assert.Equal(new(total, true), await StoreAsync(_id, 0, total));
    }

    [Fact]
    public async Task A_snapshot_with_a_wrong_checksum_is_received_again()
    {
        await _bench.OpenAsync();
        var harmed = Stream(_id);
        harmed[7] ^= 1;
        Assert.Equal(new(0, false), await _bench.Persister.StoreChunkAsync(_id, 0, harmed.Length, harmed));
        Assert.Equal(new(0, false), await _bench.Persister.StoreChunkAsync(_id, 0, 0, default));
        Assert.DoesNotContain(_bench.Volume.Files.Keys, name => name.StartsWith("snapshot", StringComparison.Ordinal));
        Assert.Equal(new(harmed.Length, true), await StoreAsync(_id, 0, harmed.Length));
    }

    [Fact]
    public async Task An_empty_snapshot_is_valid()
    {
        await _bench.OpenAsync();
        var stream = SnapshotBytes.Stream([]);
        Assert.Equal(new(4, true), await _bench.Persister.StoreChunkAsync(_id, 0, 4, stream));
        Assert.Equal(stream, (await _bench.Persister.ReadSnapshotAsync(_id, 0)).Data.ToArray());
        Assert.Empty(await _bench.Persister.LoadSnapshotAsync(_id));
    }

    [Fact]
    public async Task A_snapshot_may_end_anywhere_in_a_chunk()
    {
        await _bench.OpenAsync();
        var chunk = _bench.Options.SnapshotChunkBytes;
        for (var length = (2 * chunk) - 6; length <= (2 * chunk) + 2; length++)
        {
            var id = new SnapshotId(new(length), new(1));
            await _bench.Persister.SaveSnapshotAsync(id, new byte[length]);

            using var file = await SnapshotFile.OpenAsync(
                new SimDisk(_bench.Scheduler, null, _bench.Volume, _bench.Latencies),
                SnapshotHeader.FileName(GroupId.First, id));
            var restored = new SnapshotBytes();
            await file.ReadContentAsync(restored);
            restored.Complete();
            Assert.Equal(length, restored.Restored!.Length);
            Assert.True((await file.ReadAsync(file.StreamBytes)).IsEmpty);
        }
    }

    [Fact]
    public async Task A_snapshot_can_be_sent_from_any_offset()
    {
        await _bench.OpenAsync();
        var stream = Stream(_id);
        await _bench.Persister.SaveSnapshotAsync(_id, NaiveLog.Content(_id));
        for (var start = 0; start < stream.Length; start += 37)
        {
            var read = new List<byte>(stream[..start]);
            while (read.Count < stream.Length)
            {
                var chunk = await _bench.Persister.ReadSnapshotAsync(_id, read.Count);
                Assert.Equal((_id, (long)read.Count), (chunk.Snapshot, chunk.Offset));
                Assert.Equal(stream.Length, chunk.TotalBytes);
                Assert.InRange(chunk.Data.Length, 1, _bench.Options.SnapshotChunkBytes);
                read.AddRange(chunk.Data.Span);
            }

            Assert.Equal(stream, read);
        }
    }

    [Fact]
    public async Task Snapshot_chunks_respect_the_current_size_limit()
    {
        await _bench.OpenAsync();
        var stream = Stream(_id);
        _bench.WriteTerm(1);
        await _bench.ResetAsync(_id);
        await _bench.FlushAsync();
        _bench.Options = _bench.Options with { SnapshotChunkBytes = 100 };
        await _bench.OpenAsync();
        var read = new List<byte>();
        while (read.Count < stream.Length)
        {
            var chunk = await _bench.Persister.ReadSnapshotAsync(_id, read.Count);
            Assert.InRange(chunk.Data.Length, 1, 100);
            read.AddRange(chunk.Data.Span);
        }

        Assert.Equal(stream, read);
    }

    [Fact]
    public async Task A_request_for_a_deleted_snapshot_returns_the_start_of_the_newest()
    {
        await _bench.OpenAsync();
        await _bench.Persister.SaveSnapshotAsync(_other, NaiveLog.Content(_other));
        foreach (var (id, offset) in new[] { (_id, 100L), (_other, 1L << 40), (_other, -1L) })
        {
            var chunk = await _bench.Persister.ReadSnapshotAsync(id, offset);
            Assert.Equal((_other, 0L, 512), (chunk.Snapshot, chunk.Offset, chunk.Data.Length));
        }
    }

    [Fact]
    public async Task A_damaged_snapshot_chunk_stops_the_node_before_it_is_sent()
    {
        await _bench.OpenAsync();
        await _bench.Persister.SaveSnapshotAsync(_id, NaiveLog.Content(_id));
        _bench.Volume.Files[SnapshotHeader.FileName(GroupId.First, _id)].FlipBit(SnapshotHeader.Bytes + 600, 3);
        await _bench.Persister.ReadSnapshotAsync(_id, 0);
        await Assert.ThrowsAsync<CorruptStorageException>(async () =>
            await _bench.Persister.ReadSnapshotAsync(_id, 512));
        await Assert.ThrowsAsync<IOException>(async () => await _bench.Persister.FlushAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_chunk_from_the_same_place_of_another_snapshot_is_damage(bool isUnreadable)
    {
        await _bench.OpenAsync();
        await _bench.Persister.SaveSnapshotAsync(_id, new byte[2000]);
        await _bench.Persister.SaveSnapshotAsync(_other, [.. Enumerable.Repeat((byte)1, 2000)]);
        var place = SnapshotHeader.OffsetOf(1, 512);
        var chunk = new byte[512 + SnapshotHeader.ChecksumBytes];
        _bench.Volume.Files[SnapshotHeader.FileName(GroupId.First, _id)].Read(place, chunk);
        _bench.Volume.Files[SnapshotHeader.FileName(GroupId.First, _other)].Write(place, chunk);
        var machine = new SnapshotBytes { RefusesZeros = isUnreadable };

        await Assert.ThrowsAsync<CorruptStorageException>(async () =>
            await _bench.Persister.RestoreSnapshotAsync(_other, machine));

        Assert.Null(machine.Restored);
    }

    [Fact]
    public async Task A_large_snapshot_is_written_and_read_in_small_chunks()
    {
        await _bench.OpenAsync();
        var content = new byte[5 << 20];
        for (var i = 0; i < content.Length; i++)
            content[i] = (byte)(i * 7 / 3);
        var turns = 0;
        var saved = await _bench.Persister.SaveSnapshotAsync(_id, new SnapshotBytes(content, 40_000), TakeTurn);
        Assert.Equal((content.Length, (content.Length / 40_000) + 1), (saved, turns));
        Assert.Equal(content, await _bench.Persister.LoadSnapshotAsync(_id));

        Task TakeTurn()
        {
            turns++;
            return Task.CompletedTask;
        }
    }

    [Fact]
    public void The_memory_of_a_chunk_is_not_reused_while_a_slow_disk_still_needs_it()
    {
        var content = new byte[3 << 20];
        new Random(1).NextBytes(content);
        _bench.Volume.Faults.MeanLatency = TimeSpan.FromMilliseconds(1);
        var disk = new SimDisk(_bench.Scheduler, null, _bench.Volume, _bench.Latencies);
        Assert.True(_bench.Live(async () =>
        {
            var opened = await Persister.OpenAsync(disk, _bench.Options, StorageBench.Identity, FirstStart.Joins);
            await opened.Persister.SaveSnapshotAsync(_id, new SnapshotBytes(content, 40_000), KeepDiskBusy);
            Assert.Equal(content, await opened.Persister.LoadSnapshotAsync(_id));
        }));

        Task KeepDiskBusy()
        {
            _ = disk.FlushDirectoryAsync().AsTask();
            return Task.CompletedTask;
        }
    }

    [Fact]
    public async Task The_old_snapshot_stays_until_the_log_durably_names_the_new_one()
    {
        await _bench.OpenAsync();
        _bench.WriteTerm(1);
        await _bench.ResetAsync(_id);
        await _bench.FlushAsync();
        await _bench.ResetAsync(_other);
        Assert.Contains(SnapshotHeader.FileName(GroupId.First, _id), _bench.Volume.Files.Keys);
        await _bench.FlushAsync();
        Assert.DoesNotContain(SnapshotHeader.FileName(GroupId.First, _id), _bench.Volume.Files.Keys);
        Assert.Contains(SnapshotHeader.FileName(GroupId.First, _other), _bench.Volume.Files.Keys);
    }

    [Fact]
    public async Task A_snapshot_is_not_deleted_while_it_is_being_sent()
    {
        await _bench.OpenAsync();
        _bench.WriteTerm(1);
        await _bench.ResetAsync(_id);
        await _bench.FlushAsync();
        var first = await _bench.Persister.ReadSnapshotAsync(_id, 0);
        await _bench.ResetAsync(_other);
        await _bench.FlushAsync();
        var rest = new List<byte>(first.Data.ToArray());
        while (rest.Count < first.TotalBytes)
        {
            var chunk = await _bench.Persister.ReadSnapshotAsync(_id, rest.Count);
            Assert.Equal(_id, chunk.Snapshot);
            rest.AddRange(chunk.Data.Span);
            await _bench.Persister.MaintainAsync();
        }

        Assert.Equal(Stream(_id), rest);
        Assert.DoesNotContain(SnapshotHeader.FileName(GroupId.First, _id), _bench.Volume.Files.Keys);
    }

    [Fact]
    public async Task A_partly_received_snapshot_is_deleted_when_a_newer_one_is_installed()
    {
        await _bench.OpenAsync();
        _bench.WriteTerm(1);
        await StoreAsync(_id, 0, 100);
        _bench.WriteEntries(1, new int[50]);
        await _bench.FlushAsync();
        Assert.Contains(_bench.Volume.Files.Keys, IsOfId);

        await _bench.CompactAsync(index: _other.Index.Value, through: 1);
        await _bench.FlushAsync();

        Assert.DoesNotContain(_bench.Volume.Files.Keys, IsOfId);
        Assert.Equal(new(0, false), await StoreAsync(_id, 100, 50));

        static bool IsOfId(string name) =>
            name.StartsWith(SnapshotHeader.FileName(GroupId.First, _id), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_older_snapshot_never_replaces_the_current_one()
    {
        await _bench.OpenAsync();
        _bench.WriteTerm(1);
        await _bench.ResetAsync(_other);
        await _bench.FlushAsync();
        await _bench.Persister.SaveSnapshotAsync(_id, NaiveLog.Content(_id));
        Assert.Equal(new(0, false), await StoreAsync(_id, 0, Stream(_id).Length));
        Assert.Equal(_other, (await _bench.Persister.ReadSnapshotAsync(_id, 0)).Snapshot);
        await _bench.OpenAsync();
    }

    [Fact]
    public async Task The_log_cannot_name_a_snapshot_that_is_not_durable()
    {
        await _bench.OpenAsync();
        _bench.WriteTerm(1);
        Assert.Throws<InvariantViolationException>(() =>
            _bench.Write(new StorageWrite(0, StorageWriteKind.Reset) { Snapshot = _id }));
        _bench.Volume.Faults.NextFlushFails = true;
        await Assert.ThrowsAsync<IOException>(async () => await _bench.Persister.SaveSnapshotAsync(_id, new byte[9]));
    }

    [Fact]
    public void A_snapshot_that_is_taken_and_received_at_the_same_time_survives_a_restart()
    {
        _bench.Volume.Faults.MeanLatency = TimeSpan.FromMilliseconds(1);
        Assert.True(_bench.Live(() =>
        {
            // Without a loop, the second method that awaits a task would continue on another thread.
            SynchronizationContext.SetSynchronizationContext(new SimLoop(_bench.Scheduler, "n1", 0, 1));
            return TakeAndReceiveAsync();
        }));

        async Task TakeAndReceiveAsync()
        {
            await _bench.OpenAsync();
            _bench.WriteTerm(1);
            await StoreAsync(_id, 0, 100);
            var saving = _bench.Persister.SaveSnapshotAsync(_id, NaiveLog.Content(_id)).AsTask();
            await StoreAsync(_id, 100, Stream(_id).Length - 100);
            await saving;
            _bench.Write(new StorageWrite(0, StorageWriteKind.Reset) { Snapshot = _id });
            await _bench.FlushAsync();

            Assert.Equal(_id, (await _bench.OpenAsync()).State.Snapshot);
        }
    }

    [Fact]
    public async Task A_snapshot_file_with_the_name_of_another_snapshot_is_refused()
    {
        await _bench.OpenAsync();
        _bench.WriteTerm(1);
        await _bench.ResetAsync(_id);
        await _bench.FlushAsync();
        await _bench.Persister.SaveSnapshotAsync(_other, NaiveLog.Content(_other));

        _bench.Volume.Rename(
            SnapshotHeader.FileName(GroupId.First, _other), SnapshotHeader.FileName(GroupId.First, _id));

        var refusal = await Assert.ThrowsAsync<CorruptStorageException>(() => _bench.OpenAsync());
        Assert.Contains($"the header says snapshot {_other}", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_snapshot_chunk_has_at_least_64_bytes()
    {
        new StorageOptions { SnapshotChunkBytes = 64 }.Validate();
        Assert.Throws<ArgumentOutOfRangeException>(new StorageOptions { SnapshotChunkBytes = 63 }.Validate);
    }

    private static byte[] Stream(SnapshotId id) => SnapshotBytes.Stream(NaiveLog.Content(id));

    private ValueTask<SnapshotReceipt> StoreAsync(SnapshotId id, int offset, int bytes)
    {
        var stream = Stream(id);
        return _bench.Persister.StoreChunkAsync(id, offset, stream.Length, stream.AsMemory(offset, bytes));
    }
}
