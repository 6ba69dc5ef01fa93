using System.Buffers.Binary;
using RaftKv.Checksums;

namespace RaftKv.Wire;

/// <summary>
/// A received frame. It is valid until the next use of its reader. Layout, little-endian: body length (4 bytes), kind
/// (1), zero (1), service (2), group (4), correlation number (8), CRC32C of these fields and the body (4), body.
/// </summary>
internal readonly ref struct Frame(FrameKind kind, Route route, ulong correlation, ReadOnlySpan<byte> body)
{
    /// <summary>The length of the header.</summary>
    public const int HeaderBytes = 24;

    /// <summary>
    /// The default limit of a body. It has room for the largest value, a snapshot piece or a full AppendEntries.
    /// </summary>
    public const int DefaultMaxBodyBytes = 16 * 1024 * 1024;

    /// <summary>The offset of the checksum in the header.</summary>
    private const int ChecksumOffset = 20;

    /// <summary>The kind of content.</summary>
    public FrameKind Kind { get; } = kind;

    /// <summary>The service and group that receive the frame; default for a response.</summary>
    public Route Route { get; } = route;

    /// <summary>
    /// Matches a response to its request. A Raft message has its <see cref="IncarnationStamp"/> here.
    /// </summary>
    public ulong Correlation { get; } = correlation;

    /// <summary>The protobuf body.</summary>
    public ReadOnlySpan<byte> Body { get; } = body;

    /// <summary>Fills in the header of <paramref name="frame"/>. The body must be complete.</summary>
    public static void Seal(Span<byte> frame, FrameKind kind, Route route, ulong correlation)
    {
        BinaryPrimitives.WriteInt32LittleEndian(frame, frame.Length - HeaderBytes);
        BinaryPrimitives.WriteUInt16LittleEndian(frame[4..], (ushort)kind);
        BinaryPrimitives.WriteUInt16LittleEndian(frame[6..], route.Service.Value);
        BinaryPrimitives.WriteInt32LittleEndian(frame[8..], route.Group.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(frame[12..], correlation);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[ChecksumOffset..], Checksum(frame));
    }

    /// <summary>Checks the header before the body has arrived.</summary>
    /// <returns>The problem with the header; <see langword="null"/> if there is none.</returns>
    public static string? CheckHeader(ReadOnlySpan<byte> header, int maxBodyBytes, out int bodyBytes)
    {
        var length = BinaryPrimitives.ReadUInt32LittleEndian(header);
        var kind = BinaryPrimitives.ReadUInt16LittleEndian(header[4..]);
        bodyBytes = (int)length;
        if (length > (uint)maxBodyBytes && header.StartsWith("HTTP"u8))
            return "the address answers in HTTP; give the address of a node, not that of its etcd API or its metrics";
        if (length > (uint)maxBodyBytes)
            return $"a frame has {length} bytes, but the limit is {maxBodyBytes}";
        return kind is < (ushort)FrameKind.Hello or > (ushort)FrameKind.Cancellation
            ? $"a frame has the unknown kind {kind}"
            : null;
    }

    /// <summary>Reads a complete frame.</summary>
    /// <returns>Whether the checksum is correct.</returns>
    public static bool TryOpen(ReadOnlySpan<byte> bytes, out Frame frame)
    {
        frame = Peek(bytes);
        return BinaryPrimitives.ReadUInt32LittleEndian(bytes[ChecksumOffset..]) == Checksum(bytes);
    }

    /// <summary>Reads a header and as much of the body as there is, without verifying the checksum.</summary>
    public static Frame Peek(ReadOnlySpan<byte> bytes)
    {
        var route = new Route(
            new(BinaryPrimitives.ReadUInt16LittleEndian(bytes[6..])),
            new(BinaryPrimitives.ReadInt32LittleEndian(bytes[8..])));
        return new Frame(
            (FrameKind)bytes[4], route, BinaryPrimitives.ReadUInt64LittleEndian(bytes[12..]), bytes[HeaderBytes..]);
    }

    private static uint Checksum(ReadOnlySpan<byte> frame) =>
        Crc32C.Append(Crc32C.Append(0, frame[..ChecksumOffset]), frame[HeaderBytes..]);
}
