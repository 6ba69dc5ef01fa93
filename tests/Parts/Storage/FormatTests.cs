using System.Buffers;
using System.Buffers.Binary;
using FsCheck;
using FsCheck.Xunit;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

public sealed class FormatTests
{
    [Fact]
    public void The_checksum_is_CRC_32C() => Assert.Equal(0xE3069283u, Crc32C.Append(0, "123456789"u8));

    [Property]
    public bool The_checksum_of_two_parts_equals_the_checksum_of_the_whole(byte[] first, byte[] second) =>
        Crc32C.Append(Crc32C.Append(0, first), second) == Crc32C.Append(0, [.. first, .. second]);

    [Fact]
    public void The_checksum_of_long_input_equals_that_of_its_bytes_one_by_one()
    {
        var bytes = new byte[10_000];
        new Random(1).NextBytes(bytes);
        var expected = 7u;
        for (var length = 1; length <= bytes.Length; length++)
        {
            expected = Crc32C.Append(expected, bytes.AsSpan(length - 1, 1));
            Assert.Equal(expected, Crc32C.Append(7, bytes.AsSpan(0, length)));
        }
    }

    [Property]
    public void Records_survive_encoding(NonEmptyArray<byte[]> data, long first, long term, int vote)
    {
        var entries = data.Get
            .Select((bytes, i) => new LogEntry(new(first + i), new(term), EntryKind.Command, bytes))
            .ToArray();
        var snapshot = new SnapshotId(new(first), new(term));
        StorageWrite[] writes =
        [
            new(0, StorageWriteKind.HardState) { HardState = new(new(term), new(vote)) },
            new(0, StorageWriteKind.Append) { Entries = entries },
            new(0, StorageWriteKind.Reset) { Snapshot = snapshot },
            new(0, StorageWriteKind.Compact) { Snapshot = snapshot, CompactThrough = new(vote) },
        ];
        var bytes = new BatchBuffer();
        foreach (var write in writes)
            RecordCodec.Encode(new GroupId(vote), write, bytes);

        ReadOnlySpan<byte> input = bytes[0].Span;
        foreach (var write in writes)
        {
            Assert.True(RecordCodec.TryDecode(ref input, out var group, out var read));
            Assert.Equal(vote, group.Value);
            Assert.Equal(write with { Entries = default }, read with { Entries = default });
            Assert.Equal(write.Entries.Length, read.Entries.Length);
            foreach (var (expected, actual) in write.Entries.ToArray().Zip(read.Entries.ToArray()))
            {
                Assert.Equal(expected with { Data = default }, actual with { Data = default });
                Assert.Equal(expected.Data.ToArray(), actual.Data.ToArray());
            }
        }

        Assert.True(input.IsEmpty);
    }

    [Property]
    public void Random_bytes_never_decode_to_more_entries_than_fit(byte kind, byte[] rest)
    {
        ReadOnlySpan<byte> input = [(byte)(kind % 6), 0, 0, 0, 0, .. rest, .. rest, .. rest];
        var before = input.Length;
        if (RecordCodec.TryDecode(ref input, out _, out var write))
            Assert.InRange(write.Entries.Length * 13, 0, before - input.Length);
    }

    [Property]
    public void A_batch_is_valid_only_at_its_own_position_and_segment(
        PositiveInt number, uint previous, uint segment, byte place)
    {
        var bytes = new byte[8192];
        var offset = 512 + 8 * place;
        new BatchHeader(100, 7, number.Get, offset, previous).Write(bytes.AsSpan(offset), segment);
        Assert.True(BatchHeader.TryRead(bytes, offset, segment, out var read, out _));
        Assert.Equal(new BatchHeader(100, 7, number.Get, offset, previous), read);
        Assert.False(BatchHeader.TryRead(bytes, offset, segment + 1, out _, out _));
        bytes.AsSpan(offset, BatchHeader.Bytes).CopyTo(bytes.AsSpan(offset + 64));
        Assert.False(BatchHeader.TryRead(bytes, offset + 64, segment, out _, out _));
    }

    [Fact]
    public void Zeros_are_neither_a_batch_nor_a_record()
    {
        ReadOnlySpan<byte> zeros = new byte[4096];
        Assert.False(BatchHeader.TryRead(zeros, 512, 0, out _, out _));
        Assert.False(RecordCodec.TryDecode(ref zeros, out _, out _));
    }

    [Property]
    public bool File_names_can_be_parsed_again(NonNegativeInt number, NonNegativeInt term)
    {
        var (group, id) = (new GroupId(term.Get), new SnapshotId(new(number.Get), new(term.Get)));
        return SegmentHeader.TryParseName(SegmentHeader.FileName(number.Get), out var sequence)
            && sequence == number.Get
            && SnapshotHeader.TryParseName(SnapshotHeader.FileName(group, id), out var parsedGroup, out var parsed)
            && (parsedGroup, parsed) == (group, id)
            && !SnapshotHeader.TryParseName(SnapshotHeader.FileName(group, id) + TemporaryFiles.Suffix, out _, out _)
            && !SegmentHeader.TryParseName(SegmentHeader.FileName(number.Get) + TemporaryFiles.Suffix, out _);
    }

    [Theory]
    [InlineData("old-0000000000000001.log")]
    [InlineData("wal-0000000000000001.copy.log")]
    [InlineData("wal-1.log")]
    public void A_file_with_a_similar_name_is_not_a_segment(string name) =>
        Assert.False(SegmentHeader.TryParseName(name, out _));

    [Fact]
    public void A_segment_that_ends_in_its_header_has_no_owner() =>
        Assert.Throws<CorruptStorageException>(() => SegmentHeader.OwnerOf(Segment().AsSpan(0, 100), "segment"));

    [Theory]
    [InlineData(2, 4096)]
    [InlineData(1, 2048)]
    public void A_renamed_or_shortened_segment_is_refused(long sequence, int length) =>
        Assert.Throws<CorruptStorageException>(() => Decode(Segment()[..length], sequence));

    [Theory]
    [InlineData(-1)]
    [InlineData(9)]
    [InlineData(int.MaxValue)]
    public void A_segment_header_with_an_impossible_number_of_groups_is_refused(int groups) =>
        Assert.Throws<CorruptStorageException>(() => Decode(Forge(Segment(), offset: 124, groups)));

    /// <summary>The header of 20 groups has three sectors.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    public void A_segment_of_an_unknown_version_is_refused(int groups)
    {
        var segment = Forge(Segment(groups), offset: 12, SegmentHeader.Versions.Newest + 1);
        Assert.Throws<ForeignStorageException>(() => Decode(segment));
    }

    private static byte[] Segment(int groups = 0)
    {
        var segment = new byte[4096];
        var states = Enumerable.Range(0, groups).Select(id => (new GroupId(id), default(LogSummary))).ToArray();
        new SegmentHeader(1, segment.Length, 0, 0, states).Encode(StorageBench.Identity, out _).CopyTo(segment, 0);
        Assert.Equal(groups, Decode(segment).Groups.Count);
        return segment;
    }

    /// <summary>Changes a number in the header and corrects the checksum.</summary>
    private static byte[] Forge(byte[] segment, int offset, int number)
    {
        BinaryPrimitives.WriteInt32LittleEndian(segment.AsSpan(offset), number);
        var checksum = Crc32C.Append(0, segment.AsSpan(12..SegmentHeader.LengthOf(segment)));
        BinaryPrimitives.WriteUInt32LittleEndian(segment.AsSpan(8), checksum);
        return segment;
    }

    private static SegmentHeader Decode(byte[] segment, long sequence = 1) =>
        SegmentHeader.Decode(segment, "segment", sequence, StorageBench.Identity, out _);
}
