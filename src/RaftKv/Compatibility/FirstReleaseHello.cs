using System.Buffers.Binary;
using RaftKv.Checksums;

namespace RaftKv.Wire;

/// <summary>
/// Recognizes and refuses clients and nodes of the first release (34dd2e9). Their frames have a shorter header: body
/// length (4 bytes), kind (4), correlation number (8), CRC32C of these fields and the body (4).
/// </summary>
internal static class FirstReleaseHello
{
    /// <summary>The reason, for the dialler and for the log.</summary>
    public const string Refusal =
        "the dialler speaks the protocol of the first release (34dd2e9), which this server does not; "
        + "rebuild clients with the current packages, and stop all nodes to upgrade them together";

    private const int HeaderBytes = 20;
    private const int ChecksumOffset = 16;

    /// <summary>Whether the first bytes of a connection are such a dialler's hello.</summary>
    public static bool Begins(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes || BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]) != (int)FrameKind.Hello)
            return false;
        var length = HeaderBytes + (long)BinaryPrimitives.ReadUInt32LittleEndian(bytes);
        return length <= bytes.Length
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes[ChecksumOffset..]) == Checksum(bytes[..(int)length]);
    }

    /// <summary>Creates a refusal that the dialler can read.</summary>
    public static byte[] WriteRefusal(FrameWriter frames)
    {
        byte[] frame = [.. new byte[HeaderBytes], .. Hello.WriteRefusal(frames, Refusal)[Frame.HeaderBytes..]];
        BinaryPrimitives.WriteInt32LittleEndian(frame, frame.Length - HeaderBytes);
        frame[4] = (byte)FrameKind.HelloReply;
        BinaryPrimitives.WriteUInt32LittleEndian(frame.AsSpan(ChecksumOffset), Checksum(frame));
        return frame;
    }

    private static uint Checksum(ReadOnlySpan<byte> frame) =>
        Crc32C.Append(Crc32C.Append(0, frame[..ChecksumOffset]), frame[HeaderBytes..]);
}
