using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>A disk puts parts of one snapshot into the file of another. Each part has a valid checksum.</summary>
public sealed class MisplacedSnapshotTests
{
    private static readonly SnapshotId _older = new(new(30), new(1));
    private static readonly SnapshotId _newer = new(new(40), new(1));
    private readonly StorageBench _bench = new();

    private SimDisk Disk => new(_bench.Scheduler, null, _bench.Volume, _bench.Latencies);

    /// <summary>The checksum at the end of the longer contents lies in two chunks.</summary>
    [Theory]
    [InlineData(100, false)]
    [InlineData(100, true)]
    [InlineData(509, false)]
    [InlineData(1023, true)]
    public async Task The_body_of_an_older_snapshot_is_not_restored(int length, bool isChanges)
    {
        await SaveWithOlderBodyAsync(length, isChanges);
        var machine = new SnapshotBytes();

        await Assert.ThrowsAsync<CorruptStorageException>(async () =>
            await _bench.Persister.RestoreSnapshotAsync(_newer, machine));

        Assert.Null(machine.Restored);
    }

    [Fact]
    public async Task The_body_of_an_older_snapshot_is_not_sent()
    {
        await SaveWithOlderBodyAsync(100, isChanges: false);

        await Assert.ThrowsAsync<CorruptStorageException>(async () =>
            await _bench.Persister.ReadSnapshotAsync(_newer, 0));
    }

    [Fact]
    public async Task A_backup_with_the_body_of_an_older_one_is_damaged()
    {
        await SaveWithOlderBodyAsync(100, isChanges: false);

        await Assert.ThrowsAsync<CorruptStorageException>(() =>
            ClusterBackup.ReadAsync<bool>(Disk, NameOf(_newer), null));
    }

    [Fact]
    public async Task A_header_of_an_older_release_has_no_checksum_to_compare()
    {
        await _bench.OpenAsync();
        await _bench.Persister.SaveSnapshotAsync(_newer, Content(100, 2));
        var header = _bench.Persister.NewestSnapshot!.Header with { ContentChecksum = 0 };
        _bench.Volume.Files[NameOf(_newer)].Write(0, header.Encode());
        using var file = await SnapshotFile.OpenAsync(Disk, NameOf(_newer));
        var machine = new SnapshotBytes();

        await new SnapshotChain(file).RestoreAsync(machine);

        Assert.Equal(Content(100, 2), machine.Restored);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replay_refuses_an_older_snapshot_under_a_newer_name(bool isInHistory)
    {
        await _bench.OpenAsync();
        await _bench.Persister.SaveSnapshotAsync(_older, Content(100, 1));
        var history = new SimVolume();
        var misplaced = isInHistory
            ? history.OpenOrCreate(HistoryNames.Of(1, NameOf(_newer)))
            : _bench.Volume.OpenOrCreate(NameOf(_newer));
        misplaced.Write(0, _bench.Files.Read(NameOf(_older)));
        using var files = await StoredFiles.OpenAsync(
            Disk, new SimDisk(_bench.Scheduler, null, history, _bench.Latencies));

        var damage = await Assert.ThrowsAsync<CorruptStorageException>(() => files.RestoreAsync(_newer.Index, null));

        Assert.Contains($"the header says snapshot {_older}", damage.Message, StringComparison.Ordinal);
    }

    private static byte[] Content(int length, byte value) => [.. Enumerable.Repeat(value, length)];

    private static string NameOf(SnapshotId id, bool isChanges = false) =>
        SnapshotHeader.FileName(GroupId.First, id, isChanges);

    private async Task SaveWithOlderBodyAsync(int length, bool isChanges)
    {
        await _bench.OpenAsync();
        await _bench.Persister.SaveSnapshotAsync(_older, Content(length, 1));
        await _bench.Persister.SaveSnapshotAsync(_newer, Content(length, 2), isChanges);
        var body = _bench.Files.Read(NameOf(_older))[SnapshotHeader.Bytes..];
        _bench.Volume.Files[NameOf(_newer, isChanges)].Write(SnapshotHeader.Bytes, body);
    }
}
