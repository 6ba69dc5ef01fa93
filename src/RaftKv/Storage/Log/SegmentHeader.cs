using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// The beginning of a log segment: magic (8 bytes), checksum of the rest (4), format version (4), sequence number,
/// segment length, number and checksum of the previous segment's last batch (8 each), node id (4), length of the
/// cluster id (4), cluster id (64), header length (4), number of groups (4). For each group follow its number, term,
/// vote, snapshot index and term, and last log index (8 each). Zeros fill the last sector. The header is durable before
/// anything follows it. Magic, checksum and version have the same place in every version.
/// </summary>
/// <param name="Sequence">The number of the segment, counted from 1.</param>
/// <param name="Length">The length of the file in bytes.</param>
/// <param name="LastBatch">The number of the previous segment's last batch.</param>
/// <param name="LastChecksum">The checksum of that batch's header. It continues the chain.</param>
/// <param name="Groups">The state of each group after that batch, in order of the groups' numbers.</param>
internal sealed record SegmentHeader(
    long Sequence, long Length, long LastBatch, uint LastChecksum, IReadOnlyList<(GroupId Id, LogSummary State)> Groups)
{
    /// <summary>The length of a header with few groups.</summary>
    public const int SectorBytes = 512;

    /// <summary>The format versions of the whole segment, including batches and records.</summary>
    public static readonly FormatVersions Versions = new(1, 1);

    private const int LengthOffset = 120;
    private const int GroupsOffset = 128;
    private const int GroupBytes = 48;
    private const ulong Magic = 0x31_47_4F_4C_56_4B_46_52;
    private const string Prefix = "wal-";
    private const string Suffix = ".log";

    /// <summary>The length of the header. Batches follow it.</summary>
    public int Bytes => BytesOf(Groups.Count);

    /// <summary>The length of the header in a segment's first sector, which may be damaged.</summary>
    public static int LengthOf(ReadOnlySpan<byte> sector) =>
        sector.Length < SectorBytes
            ? SectorBytes
            : Math.Max(SectorBytes, BinaryPrimitives.ReadInt32LittleEndian(sector[LengthOffset..]));

    /// <summary>The length that an intact header gives for its file.</summary>
    public static long FileLengthOf(ReadOnlySpan<byte> segment) => Read(segment[16..], 2)[1];

    /// <summary>The checksum that a header has stored.</summary>
    public static uint ChecksumOf(ReadOnlySpan<byte> segment) => BinaryPrimitives.ReadUInt32LittleEndian(segment[8..]);

    /// <summary>Whether the beginning of a segment has a header with the right checksum.</summary>
    public static bool IsIntact(ReadOnlySpan<byte> segment)
    {
        var headerBytes = LengthOf(segment);
        return headerBytes <= segment.Length
            && ChecksumOf(segment) == Crc32C.Append(0, segment[12..headerBytes]);
    }

    /// <summary>The length of a header with this number of groups.</summary>
    public static int BytesOf(int groups) =>
        (GroupsOffset + (GroupBytes * groups) + SectorBytes - 1) / SectorBytes * SectorBytes;

    /// <summary>The file name of a segment.</summary>
    public static string FileName(long sequence) =>
        Prefix + sequence.ToString("D16", CultureInfo.InvariantCulture) + Suffix;

    /// <summary>Parses the sequence number in a segment's file name.</summary>
    public static bool TryParseName(string name, out long sequence)
    {
        sequence = 0;
        return name.Length == Prefix.Length + 16 + Suffix.Length
            && name.StartsWith(Prefix, StringComparison.Ordinal) && name.EndsWith(Suffix, StringComparison.Ordinal)
            && long.TryParse(
                name.AsSpan(Prefix.Length, 16), NumberStyles.None, CultureInfo.InvariantCulture, out sequence);
    }

    /// <summary>
    /// Encodes the header. The checksums of the segment's batches start from the header's checksum.
    /// </summary>
    public byte[] Encode(StorageIdentity identity, out uint checksum)
    {
        var bytes = new byte[Bytes];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Magic);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), Versions.Newest);
        Write(bytes.AsSpan(16), [Sequence, Length, LastBatch, LastChecksum]);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(48), identity.Node.Value);
        var idBytes = Encoding.UTF8.GetBytes(identity.ClusterId, bytes.AsSpan(56));
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(52), idBytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(LengthOffset), bytes.Length);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(124), Groups.Count);
        var offset = GroupsOffset;
        foreach (var (id, (hardState, snapshot, lastIndex)) in Groups)
        {
            Write(bytes.AsSpan(offset),
            [
                id.Value, hardState.Term.Value, hardState.VotedFor.Value, snapshot.Index.Value, snapshot.Term.Value,
                lastIndex.Value,
            ]);
            offset += GroupBytes;
        }

        checksum = Crc32C.Append(0, bytes.AsSpan(12));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), checksum);
        return bytes;
    }

    /// <summary>Reads the first sector of the oldest segment; <see langword="null"/> if there is none.</summary>
    public static async Task<(string Name, byte[] Sector)?> ReadFirstAsync(IDisk disk)
    {
        if ((await disk.ListAsync()).FirstOrDefault(name => TryParseName(name, out _)) is not { } first)
            return null;
        using var file = await disk.OpenAsync(first);
        var sector = new byte[SectorBytes];
        await file.ReadAsync(0, sector);
        return (first, sector);
    }

    /// <summary>Reads the owner of a segment. The header is not verified yet.</summary>
    /// <exception cref="CorruptStorageException">The header is invalid.</exception>
    public static StorageIdentity OwnerOf(ReadOnlySpan<byte> segment, string name)
    {
        var idBytes = segment.Length < SectorBytes ? 0 : BinaryPrimitives.ReadInt32LittleEndian(segment[52..]);
        if (idBytes is < 1 or > StorageIdentity.MaxClusterIdBytes)
            throw new CorruptStorageException(name, 52, $"the cluster id has an invalid length of {idBytes} bytes");
        return new StorageIdentity(
            Encoding.UTF8.GetString(segment.Slice(56, idBytes)),
            new NodeId(BinaryPrimitives.ReadInt32LittleEndian(segment[48..])));
    }

    /// <summary>Reads and checks the header of the segment in <paramref name="name"/>.</summary>
    /// <exception cref="ForeignStorageException">
    /// The segment belongs to another node or has an unknown version.
    /// </exception>
    /// <exception cref="CorruptStorageException">The header is invalid.</exception>
    public static SegmentHeader Decode(
        ReadOnlySpan<byte> segment, string name, long sequence, StorageIdentity identity, out uint checksum)
    {
        if (segment.Length < SectorBytes || BinaryPrimitives.ReadUInt64LittleEndian(segment) != Magic)
            throw new CorruptStorageException(name, 0, "the file is not a log segment");
        checksum = ChecksumOf(segment);
        var headerBytes = LengthOf(segment);
        var isIntact = IsIntact(segment);
        // Another version may have the length at another place.
        if (isIntact || checksum == Crc32C.Append(0, segment[12..SectorBytes]))
            ForeignStorageException.ThrowIfUnknown(
                Versions, BinaryPrimitives.ReadInt32LittleEndian(segment[12..]), name);
        if (!isIntact)
            throw new CorruptStorageException(name, 0, "the segment header's checksum is wrong");
        var numbers = Read(segment[16..], 4);
        var owner = OwnerOf(segment, name);
        if (owner != identity)
            throw new ForeignStorageException(name, $"belongs to {owner}, not to {identity}");
        if (numbers[0] != sequence || numbers[1] != segment.Length)
            throw new CorruptStorageException(
                name,
                16,
                $"the header says segment {numbers[0]} of {numbers[1]} bytes, not {sequence} of {segment.Length}");
        var count = BinaryPrimitives.ReadInt32LittleEndian(segment[124..]);
        if (count < 0 || count > headerBytes / GroupBytes || BytesOf(count) != headerBytes)
            throw new CorruptStorageException(name, 124, $"a header of {headerBytes} bytes cannot hold {count} groups");
        var groups = new (GroupId, LogSummary)[count];
        for (var i = 0; i < count; i++)
        {
            var state = Read(segment[(GroupsOffset + (GroupBytes * i))..], 6);
            groups[i] = (new((int)state[0]), new LogSummary(
                new(new(state[1]), new((int)state[2])), new(new(state[3]), new(state[4])), new(state[5])));
        }

        return new SegmentHeader(numbers[0], numbers[1], numbers[2], (uint)numbers[3], groups);
    }

    private static void Write(Span<byte> destination, ReadOnlySpan<long> numbers)
    {
        for (var i = 0; i < numbers.Length; i++)
            BinaryPrimitives.WriteInt64LittleEndian(destination[(8 * i)..], numbers[i]);
    }

    private static long[] Read(ReadOnlySpan<byte> source, int count)
    {
        var numbers = new long[count];
        for (var i = 0; i < count; i++)
            numbers[i] = BinaryPrimitives.ReadInt64LittleEndian(source[(8 * i)..]);
        return numbers;
    }
}
