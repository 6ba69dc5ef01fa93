using System.Buffers.Binary;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>Headers with a right checksum: those of a newer release, of another node, or of a faulty writer.</summary>
public sealed class HeaderTests
{
    private static readonly SnapshotId _id = new(new LogIndex(2), new Term(1));

    [Theory]
    [InlineData(0, 0, typeof(CorruptStorageException))] // The magic number.
    [InlineData(12, 0, typeof(ForeignStorageException))] // The version.
    [InlineData(24, 1, typeof(CorruptStorageException))] // The length of the file.
    [InlineData(32, 1, null)] // The last batch.
    [InlineData(48, 2, typeof(ForeignStorageException))] // The node.
    [InlineData(52, 0, typeof(CorruptStorageException))] // The length of the cluster's id.
    [InlineData(52, 65, typeof(CorruptStorageException))]
    [InlineData(120, 2560, typeof(CorruptStorageException))] // The length of the header.
    [InlineData(124, 9, typeof(CorruptStorageException))] // The number of groups.
    public void A_log_file_with_a_wrong_field_is_refused(int offset, int value, Type? refusal)
    {
        var owner = StorageBench.Identity;
        var file = new byte[2048];
        new SegmentHeader(1, file.Length, 0, 0, new (GroupId, LogSummary)[8]).Encode(owner, out _).CopyTo(file, 0);
        BinaryPrimitives.WriteInt32LittleEndian(file.AsSpan(offset), value);
        Seal(file.AsSpan(0, SegmentHeader.SectorBytes));

        Assert.Equal(refusal, Record.Exception(() => SegmentHeader.Decode(file, "file", 1, owner, out _))?.GetType());
    }

    [Theory]
    [InlineData(8, 1, 1, typeof(ForeignStorageException))] // The version.
    [InlineData(12, 1, StorageOptions.MaxSnapshotChunkBytes, typeof(CorruptStorageException))] // The size of a chunk.
    [InlineData(44, 0, 1, typeof(CorruptStorageException))] // The index of the base.
    public void A_field_of_a_snapshot_must_be_in_its_range(int offset, int least, int most, Type refusal)
    {
        Assert.Equal([refusal, null, null, refusal], new[] { least - 1, least, most, most + 1 }.Select(RefusalOf));

        Type? RefusalOf(int value)
        {
            var file = new SnapshotHeader(GroupId.First, _id, 10, 64, LogIndex.Zero, 0).Encode();
            BinaryPrimitives.WriteInt32LittleEndian(file.AsSpan(offset), value);
            BinaryPrimitives.WriteUInt32LittleEndian(file.AsSpan(60), Crc32C.Append(0, file.AsSpan(0, 60)));
            return Record.Exception(() => SnapshotHeader.Decode(file, "file"))?.GetType();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_file_with_a_similar_name_is_not_a_snapshot(bool isChanges)
    {
        var name = SnapshotHeader.FileName(GroupId.First, _id, isChanges);
        var misspelled = name.Select((_, at) => name.Remove(at, 1).Insert(at, "x"));
        string[] similar = [.. misspelled, name + name[^4..], name[1..]];

        Assert.DoesNotContain(similar, other => SnapshotHeader.TryParseName(other, out _, out _));
    }

    [Fact]
    public void A_whole_snapshot_that_begins_like_the_headers_of_a_chain_is_not_taken_for_one()
    {
        var first = new SnapshotHeader(GroupId.First, new(new(1), new(1)), 10, 64, LogIndex.Zero, 0);
        var second = first with { Id = _id, Base = first.Id.Index };
        byte[] head = [.. first.Encode(), .. second.Encode()];
        var total = head.Length + first.StreamBytes + second.StreamBytes;
        var unrelated = (second with { Base = LogIndex.Zero }).Encode();

        Assert.NotNull(SnapshotChain.ReadHead(head, _id, total));
        Assert.Null(SnapshotChain.ReadHead(head, first.Id, total));
        Assert.Null(SnapshotChain.ReadHead(head, _id, total + 1));
        Assert.Null(SnapshotChain.ReadHead([.. head, 0], _id, total + 1));
        Assert.Null(SnapshotChain.ReadHead([.. first.Encode(), .. unrelated], _id, total));
        Assert.Null(SnapshotChain.ReadHead(unrelated, _id, total / 2));
    }

    [Fact]
    public void A_small_file_is_durable_counts_as_absent_if_damaged_and_is_refused_if_newer()
    {
        var bench = new StorageBench();
        var life = new IncarnationFile(1, 2, new LogIndex(3));
        bench.Files.Write(IncarnationFile.Name + TemporaryFiles.Suffix, new byte[100]);
        bench.Run(life.WriteAsync);
        bench.Volume.LosePower(bench.Latencies);
        var bytes = bench.Files.Read(IncarnationFile.Name);
        Assert.Equal(life, Read(bytes));

        for (var place = 0; place < bytes.Length; place++)
        {
            Assert.Equal(default, Read(bytes[..place]));
            Assert.Equal(default, Read([.. bytes[..place], (byte)~bytes[place], .. bytes[(place + 1)..]]));
        }

        bytes[12]++;
        Seal(bytes);
        Assert.Throws<ForeignStorageException>(() => Read(bytes));

        IncarnationFile Read(byte[] content)
        {
            var found = default(IncarnationFile);
            bench.Files.Write(IncarnationFile.Name, content);
            Assert.True(bench.Run(async disk => found = await IncarnationFile.ReadAsync(disk)));
            return found;
        }
    }

    /// <summary>A log file and a small file have the checksum of their rest after the magic number.</summary>
    private static void Seal(Span<byte> header) =>
        BinaryPrimitives.WriteUInt32LittleEndian(header[8..], Crc32C.Append(0, header[12..]));
}
