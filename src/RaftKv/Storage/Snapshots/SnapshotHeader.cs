using System.Buffers.Binary;
using System.Globalization;
using RaftKv.Checksums;
using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>
/// The first 64 bytes of a snapshot file: magic (8), format version (4), chunk length (4), snapshot index (8) and term
/// (8), stream length (8), group (4), index of the base (8), checksum of the content (4), origin (4), checksum of all
/// that (4). The stream follows in chunks of that length, each with its checksum (4). The last chunk may be shorter.
/// The header's length and the places of magic, version and checksum are the same in every version.
/// </summary>
/// <param name="Group">The group whose snapshot it is.</param>
/// <param name="Id">The snapshot's id.</param>
/// <param name="StreamBytes">The length of the stream that is sent to followers: the content and its checksum.</param>
/// <param name="ChunkBytes">The length of a chunk.</param>
/// <param name="Base">
/// The index of the snapshot whose changes the file contains; 0: none, the file contains the whole state.
/// </param>
/// <param name="ContentChecksum">The last bytes of the stream; 0 in files that are older than the field.</param>
internal sealed record SnapshotHeader(
    GroupId Group, SnapshotId Id, long StreamBytes, int ChunkBytes, LogIndex Base, uint ContentChecksum)
{
    public const int Bytes = 64;
    public const int ChecksumBytes = sizeof(uint);
    private const ulong Magic = 0x31_50_41_4E_53_56_4B_52;

    /// <summary>The beginning of every snapshot's file name, also while it is written.</summary>
    public const string Prefix = "snapshot-";

    /// <summary>The end of the name of a file that contains only changes.</summary>
    public const string ChangesSuffix = "-changes";

    /// <summary>The length of the part of a file name that names the group.</summary>
    public const int GroupNameLength = 20;

    private static readonly FormatVersions _versions = new(1, 1);

    /// <summary>In a backup: a hash of its cluster's fingerprint and incarnation; 0 if they are unknown.</summary>
    public uint Origin { get; init; }

    /// <summary>The number of chunks.</summary>
    public long Chunks => (StreamBytes + ChunkBytes - 1) / ChunkBytes;

    /// <summary>The length of the whole file.</summary>
    public long FileBytes => Bytes + StreamBytes + (ChecksumBytes * Chunks);

    /// <summary>The file name of a snapshot.</summary>
    public static string FileName(GroupId group, SnapshotId id, bool isChanges = false) => string.Create(
        CultureInfo.InvariantCulture,
        $"{Prefix}{group.Value:D10}-{id.Index.Value:D19}-{id.Term.Value:D19}{(isChanges ? ChangesSuffix : "")}");

    /// <summary>Parses the group and the id in a snapshot's file name.</summary>
    public static bool TryParseName(string name, out GroupId group, out SnapshotId id)
    {
        (group, id) = (default, default);
        if (name.EndsWith(ChangesSuffix, StringComparison.Ordinal))
            name = name[..^ChangesSuffix.Length];
        if (name.Length != Prefix.Length + 50 || !name.StartsWith(Prefix, StringComparison.Ordinal)
            || !int.TryParse(name.AsSpan(9, 10), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            || !long.TryParse(name.AsSpan(20, 19), NumberStyles.None, CultureInfo.InvariantCulture, out var index)
            || !long.TryParse(name.AsSpan(40, 19), NumberStyles.None, CultureInfo.InvariantCulture, out var term))
            return false;
        (group, id) = (new GroupId(number), new SnapshotId(new(index), new(term)));
        return name[19] == '-' && name[39] == '-';
    }

    /// <summary>The most bytes that a file needs for some content.</summary>
    public static long FileBytesFor(long contentBytes, int chunkBytes)
    {
        var streamBytes = contentBytes + ChecksumBytes;
        return Bytes + streamBytes + (((streamBytes / chunkBytes) + 1) * ChecksumBytes);
    }

    /// <summary>The offset of a chunk in the file.</summary>
    public static long OffsetOf(long chunk, int chunkBytes) => Bytes + (chunk * (chunkBytes + ChecksumBytes));

    /// <summary>
    /// The checksum of a chunk. It includes the chunk's number, so a chunk at another place is invalid.
    /// </summary>
    public static uint Checksum(long chunk, ReadOnlySpan<byte> data) => Crc32C.Append((uint)chunk, data);

    /// <summary>
    /// Whether a chunk agrees with <see cref="ContentChecksum"/>, as far as it has the last bytes of the stream. Only
    /// these bytes tie a stream to its header: a whole stream of another snapshot has valid checksums, too.
    /// </summary>
    /// <param name="offset">The offset of the chunk in the stream.</param>
    /// <param name="chunk">The chunk.</param>
    public bool AgreesWith(long offset, ReadOnlySpan<byte> chunk)
    {
        var checksumOffset = StreamBytes - ChecksumBytes;
        var start = Math.Max(offset, checksumOffset);
        if (ContentChecksum == 0 || start >= offset + chunk.Length)
            return true;
        Span<byte> expected = stackalloc byte[ChecksumBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(expected, ContentChecksum);
        return expected[(int)(start - checksumOffset)..].StartsWith(chunk[(int)(start - offset)..]);
    }

    /// <summary>Encodes the header.</summary>
    public byte[] Encode()
    {
        var bytes = new byte[Bytes];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Magic);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(8), _versions.Newest);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), ChunkBytes);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(16), Id.Index.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(24), Id.Term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(32), StreamBytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(40), Group.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(44), Base.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(52), ContentChecksum);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(56), Origin);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(60), Crc32C.Append(0, bytes.AsSpan(0, 60)));
        return bytes;
    }

    /// <summary>Whether bytes begin like a header.</summary>
    public static bool IsHeader(ReadOnlySpan<byte> bytes) =>
        bytes.Length >= Bytes && BinaryPrimitives.ReadUInt64LittleEndian(bytes) == Magic;

    /// <summary>Reads the header of the snapshot file <paramref name="name"/>.</summary>
    /// <exception cref="CorruptStorageException">The header is invalid.</exception>
    /// <exception cref="ForeignStorageException">The file has an unknown format version.</exception>
    public static SnapshotHeader Decode(ReadOnlySpan<byte> bytes, string name)
    {
        if (!IsHeader(bytes))
            throw new CorruptStorageException(name, 0, "the file is not a snapshot");
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[60..]) != Crc32C.Append(0, bytes[..60]))
            throw new CorruptStorageException(name, 0, "the snapshot header's checksum is wrong");
        ForeignStorageException.ThrowIfUnknown(_versions, BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]), name);
        var header = new SnapshotHeader(
            new GroupId(BinaryPrimitives.ReadInt32LittleEndian(bytes[40..])),
            new SnapshotId(
                new(BinaryPrimitives.ReadInt64LittleEndian(bytes[16..])),
                new(BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]))),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[32..]),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]),
            new(BinaryPrimitives.ReadInt64LittleEndian(bytes[44..])),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[52..]))
        {
            Origin = BinaryPrimitives.ReadUInt32LittleEndian(bytes[56..]),
        };
        if (header.ChunkBytes is < 1 or > StorageOptions.MaxSnapshotChunkBytes || header.StreamBytes < ChecksumBytes)
            throw new CorruptStorageException(
                name, 0, $"the header says {header.StreamBytes} bytes in chunks of {header.ChunkBytes}");
        return header.Base >= LogIndex.Zero && header.Base < header.Id.Index
            ? header
            : throw new CorruptStorageException(name, 0, $"the header says changes since {header.Base}");
    }
}
