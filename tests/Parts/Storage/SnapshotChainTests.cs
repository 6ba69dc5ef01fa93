using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>Snapshots that consist of a whole state and later changes: a leader's and a follower's.</summary>
public sealed class SnapshotChainTests
{
    private readonly StorageBench _leader = new();
    private readonly StorageBench _follower = new();

    [Fact]
    public async Task A_follower_receives_only_the_files_that_it_lacks()
    {
        await SaveAsync(_leader, 1, 2, 3, 4);
        await SaveAsync(_follower, 1, 2);

        var (sent, all) = await SendAsync(Id(4));

        Assert.Equal(Bytes(_leader, 3) + Bytes(_leader, 4) + (4 * SnapshotHeader.Bytes), sent);
        Assert.Equal(sent + Bytes(_leader, 1) + Bytes(_leader, 2), all);
        Assert.Equal(Content(4), await _follower.Persister.LoadSnapshotAsync(Id(4)));
        Assert.Equal((all, all), await SendAsync(Id(4), new StorageBench()));
    }

    [Fact]
    public async Task A_transfer_continues_with_another_leader_only_if_the_files_are_the_same()
    {
        await SaveAsync(_leader, 1, 2, 3);
        var other = new StorageBench();
        await SaveAsync(other, 1, 3);
        // The other leader has the same number of bytes in other files.
        await other.Persister.SaveSnapshotAsync(Id(4), new byte[2000], isChanges: true);
        await _leader.Persister.SaveSnapshotAsync(Id(4), new byte[2000 - Content(2).Length - 68], isChanges: true);
        await _follower.OpenAsync();
        var total = (await _leader.Persister.ReadSnapshotAsync(Id(4), 0, _reader)).TotalBytes;
        Assert.Equal(total, (await other.Persister.ReadSnapshotAsync(Id(4), 0, _reader)).TotalBytes);

        for (var pieces = 1; pieces < 8; pieces++)
        {
            var next = 0L;
            for (var i = 0; i < pieces; i++)
                next = (await SendPieceAsync(_leader, Id(4), next)).NextOffset;
            await SendAsync(Id(4), from: other, offset: next);
            Assert.Equal(new byte[2000], await _follower.Persister.LoadSnapshotAsync(Id(4)));
            await _follower.OpenAsync();
        }
    }

    [Fact]
    public async Task A_client_gets_a_whole_state()
    {
        await SaveAsync(_leader, 1, 2);
        Assert.Equal(Id(1), (await _leader.Persister.ReadSnapshotAsync(Id(2), 0)).Snapshot);
        // The whole state replaces the changes that lead to it.
        Assert.NotNull(await _leader.Persister.SaveSnapshotAsync(Id(2), Content(2)));
        Assert.Null(await _leader.Persister.SaveSnapshotAsync(Id(2), Content(2)));
        Assert.Equal(Id(2), (await _leader.Persister.ReadSnapshotAsync(Id(2), 0)).Snapshot);
        await _leader.Persister.MaintainAsync();
        Assert.Single(Snapshots(_leader));
        await _leader.OpenAsync();
    }

    [Fact]
    public async Task Readers_of_different_snapshots_do_not_make_each_other_start_over()
    {
        await SaveAsync(_leader, 21);
        var backup = await _leader.Persister.ReadSnapshotAsync(Id(21), 0);
        await _leader.Persister.SaveSnapshotAsync(Id(22), Content(22));
        await PutInForceAsync(_leader, 22);
        var first = await _leader.Persister.ReadSnapshotAsync(Id(22), 0, _reader);
        await _leader.Persister.SaveSnapshotAsync(Id(23), Content(23));
        await PutInForceAsync(_leader, 23);
        Assert.Equal(3, Snapshots(_leader).Length);

        Assert.Equal(Id(21), (await _leader.Persister.ReadSnapshotAsync(Id(21), backup.Data.Length)).Snapshot);
        Assert.Equal(Id(22), (await _leader.Persister.ReadSnapshotAsync(Id(22), first.Data.Length, _reader)).Snapshot);
    }

    [Fact]
    public async Task A_reader_that_has_stopped_does_not_keep_old_snapshots_for_long()
    {
        await SaveAsync(_leader, 20);
        await _leader.Persister.ReadSnapshotAsync(Id(20), 0, _reader);
        for (var index = 21; index < 35; index++)
        {
            await _leader.Persister.SaveSnapshotAsync(Id(index), Content(index));
            await PutInForceAsync(_leader, index);
        }

        Assert.Single(Snapshots(_leader));
    }

    [Fact]
    public async Task A_missing_or_damaged_file_of_a_chain_stops_the_start()
    {
        await SaveAsync(_leader, 1, 2, 3);
        var name = SnapshotHeader.FileName(GroupId.First, Id(2), isChanges: true);
        _leader.Volume.Files[name].FlipBit(SnapshotHeader.Bytes + 10, 1);
        await Assert.ThrowsAsync<CorruptStorageException>(() => _leader.OpenAsync());
        _leader.Volume.Delete(name);
        var missing = await Assert.ThrowsAsync<CorruptStorageException>(() => _leader.OpenAsync());
        Assert.Contains("-0000000000000000003-0000000000000000001-changes", missing.Message, StringComparison.Ordinal);
    }

    /// <summary>A chunk has 512 bytes.</summary>
    [Theory]
    [InlineData(5000, 0, 0, false)]
    [InlineData(6000, 1, 5000, true)]
    [InlineData(6000, 1, 7000, false)]
    [InlineData(6000, 31, 10, true)]
    [InlineData(6000, 32, 10, false)]
    public async Task Only_a_large_state_with_few_and_small_changes_is_extended(
        int wholeBytes, int changes, int changeBytes, bool canExtend)
    {
        await _leader.OpenAsync();
        await _leader.Persister.SaveSnapshotAsync(Id(1), new byte[wholeBytes]);
        for (var change = 1; change <= changes; change++)
            await _leader.Persister.SaveSnapshotAsync(Id(1 + change), new byte[changeBytes], isChanges: true);

        Assert.Equal(canExtend, _leader.Persister.CanExtend(Id(1 + changes)));
    }

    [Fact]
    public void A_state_machine_cuts_no_changes_by_default() =>
        Assert.False(((IStateMachine<long>)new Ledger()).CanCutChanges);

    [Fact]
    public async Task Changes_build_on_the_whole_state_that_has_replaced_a_chain()
    {
        await SaveAsync(_leader, 1, 2);
        await _leader.Persister.SaveSnapshotAsync(Id(2), Content(2));
        await _leader.Persister.MaintainAsync();

        await _leader.Persister.SaveSnapshotAsync(Id(3), Content(3), isChanges: true);

        var chain = new SnapshotChain(_leader.Persister.NewestSnapshot!);
        Assert.Equal([Id(2), Id(3)], chain.Files.Select(file => file.Id));
    }

    [Fact]
    public async Task A_follower_keeps_the_base_of_the_changes_that_it_is_receiving()
    {
        await SaveAsync(_leader, 1, 2, 5);
        await SaveAsync(_follower, 1, 2);
        var next = (await SendPieceAsync(_leader, Id(5), 0)).NextOffset;
        await _follower.Persister.SaveSnapshotAsync(Id(3), Content(3));
        await PutInForceAsync(_follower, 3);

        await SendAsync(Id(5), offset: next);
        await PutInForceAsync(_follower, 5);

        Assert.Equal(Id(5), (await _follower.OpenAsync()).State.Snapshot);
    }

    [Fact]
    public async Task A_follower_does_not_build_on_changes_whose_base_it_is_deleting()
    {
        await SaveAsync(_leader, 1, 2, 5);

        Assert.True(_follower.Live(async () =>
        {
            await SaveAsync(_follower, 1, 2);
            await _follower.Persister.SaveSnapshotAsync(Id(3), Content(3));
            _follower.Write(new(0, StorageWriteKind.Reset) { Snapshot = Id(3) });
            await _follower.Persister.FlushAsync();
            _follower.Volume.Faults.MeanLatency = TimeSpan.FromMilliseconds(1);

            var deletions = _follower.Persister.MaintainAsync();
            await SendAsync(Id(5));
            await deletions;
            await PutInForceAsync(_follower, 5);

            Assert.Equal(Id(5), (await _follower.OpenAsync()).State.Snapshot);
        }));
    }

    [Fact]
    public async Task A_reader_keeps_its_snapshot_however_many_came_before_it()
    {
        await SaveAsync(_leader, [.. Enumerable.Range(1, 10).Select(index => (long)index)]);
        await _leader.Persister.ReadSnapshotAsync(Id(10), 0, _reader);

        await _leader.Persister.SaveSnapshotAsync(Id(11), Content(11));
        await PutInForceAsync(_leader, 11);

        Assert.Equal(11, Snapshots(_leader).Length);
    }

    private static readonly NodeId _reader = new(2);

    private static SnapshotId Id(long index) => new(new(index), new(1));

    private static byte[] Content(long index) => NaiveLog.Content(Id(index));

    private static string[] Snapshots(StorageBench bench) =>
        [.. bench.Volume.Files.Keys.Where(name => SnapshotHeader.TryParseName(name, out _, out _))];

    private static long Bytes(StorageBench bench, long index) => Content(index).Length + SnapshotHeader.ChecksumBytes;

    /// <summary>Saves the first snapshot whole and the others as changes, and puts the last one in force.</summary>
    private static async Task SaveAsync(StorageBench bench, params long[] indexes)
    {
        await bench.OpenAsync();
        foreach (var index in indexes)
            await bench.Persister.SaveSnapshotAsync(Id(index), Content(index), isChanges: index != indexes[0]);
        await PutInForceAsync(bench, indexes[^1]);
    }

    private static async Task PutInForceAsync(StorageBench bench, long index)
    {
        if (bench.Written.HardState.Term == Term.Zero)
            bench.WriteTerm(1);
        bench.Write(new(0, StorageWriteKind.Reset) { Snapshot = Id(index) });
        await bench.FlushAsync();
    }

    /// <summary>Sends a snapshot to the follower.</summary>
    /// <returns>The number of bytes that were sent, and the length of the whole snapshot.</returns>
    private async Task<(long Sent, long All)> SendAsync(
        SnapshotId id, StorageBench? to = null, StorageBench? from = null, long offset = 0)
    {
        if (to is not null)
            await to.OpenAsync();
        var (sent, receipt, total) = (0L, new SnapshotReceipt(offset, false), 0L);
        while (!receipt.Complete)
        {
            var piece = await (from ?? _leader).Persister.ReadSnapshotAsync(id, receipt.NextOffset, _reader);
            (sent, total) = (sent + piece.Data.Length, piece.TotalBytes);
            receipt = await (to ?? _follower).Persister.StoreChunkAsync(id, piece.Offset, total, piece.Data);
        }

        return (sent, total);
    }

    private async Task<SnapshotReceipt> SendPieceAsync(StorageBench from, SnapshotId id, long offset)
    {
        var piece = await from.Persister.ReadSnapshotAsync(id, offset, _reader);
        return await _follower.Persister.StoreChunkAsync(id, piece.Offset, piece.TotalBytes, piece.Data);
    }
}
