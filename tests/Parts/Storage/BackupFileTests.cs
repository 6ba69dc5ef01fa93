using RaftKv.Consensus;
using RaftKv.Hosting.Disk;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>Files of backups, whole and damaged.</summary>
public sealed class BackupFileTests : IDisposable
{
    private static readonly SnapshotId _id = new(new(9), new(2));
    private static readonly Configuration _members = new([new(new NodeId(1), "a:1", MemberRole.Voter)]);
    private readonly TemporaryDirectory _directory = new();
    private readonly PlainFiles _disk;

    public BackupFileTests() => _disk = new PlainFiles(_directory.Path, isReadOnly: false);

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Every_damaged_byte_and_every_lost_end_is_noticed()
    {
        await SaveAsync([.. Pieces(Stream(), 100)]);
        var whole = await File.ReadAllBytesAsync(_directory.File("backup"));
        for (var place = 0; place < whole.Length; place++)
        {
            var damaged = (byte[])whole.Clone();
            damaged[place] ^= 0x10;
            await File.WriteAllBytesAsync(_directory.File("backup"), damaged);
            await Assert.ThrowsAnyAsync<IOException>(ReadAsync);
            await File.WriteAllBytesAsync(_directory.File("backup"), whole[..place]);
            await Assert.ThrowsAnyAsync<IOException>(ReadAsync);
        }

        await File.WriteAllBytesAsync(_directory.File("backup"), whole);
        Assert.Equal((_id, _members), (await ReadAsync()) is var (id, members, _) ? (id, members) : default);
    }

    [Fact]
    public async Task A_snapshot_that_was_replaced_meanwhile_starts_over()
    {
        var pieces = Pieces(Stream(), 100).ToArray();
        var former = pieces[0] with { Snapshot = new(new(5), new(1)) };
        await SaveAsync([former, .. pieces]);
        Assert.Equal(_id, (await ReadAsync()).Snapshot);
    }

    [Fact]
    public async Task A_backup_that_is_damaged_on_its_way_leaves_the_former_file()
    {
        await File.WriteAllTextAsync(_directory.File("backup"), "former");
        var stream = Stream();
        stream[^9] ^= 1;
        var failure = await Assert.ThrowsAsync<IOException>(() => SaveAsync([.. Pieces(stream, 100)]));
        Assert.Equal("The snapshot was damaged on its way. Try again.", failure.Message);
        await Assert.ThrowsAsync<IOException>(() => SaveAsync([.. Pieces(Stream(), 100).SkipLast(1)]));
        Assert.Equal(["backup"], await _disk.ListAsync());
        Assert.Equal("former", await File.ReadAllTextAsync(_directory.File("backup")));
    }

    private static byte[] Stream()
    {
        var members = ConfigurationCodec.Encode(_members);
        return SnapshotBytes.Stream([.. BitConverter.GetBytes(members.Length), .. members, .. new byte[500]]);
    }

    private static IEnumerable<InstallSnapshot> Pieces(byte[] stream, int bytes) => stream.Chunk(bytes).Select(
        (piece, number) => new InstallSnapshot(_id, number * bytes, stream.Length, piece));

    private Task<(SnapshotId Snapshot, long Bytes)> SaveAsync(InstallSnapshot[] pieces) =>
        ClusterBackup.SaveAsync(pieces.ToAsyncEnumerable(), GroupId.First, _disk, "backup");

    private Task<(SnapshotId Snapshot, Configuration Members, long Bytes)> ReadAsync() =>
        ClusterBackup.ReadAsync<bool>(_disk, "backup", null);
}
