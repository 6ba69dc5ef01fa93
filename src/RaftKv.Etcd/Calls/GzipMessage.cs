using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Pipelines;

namespace RaftKv.Etcd.Calls;

/// <summary>A gRPC message that is compressed with gzip (RFC 1952).</summary>
internal static class GzipMessage
{
    /// <summary>The header and the trailer.</summary>
    private const int LeastBytes = 18;

    /// <summary>Deflate needs at least two bits for 258 bytes.</summary>
    private const int HighestRatio = 1032;

    /// <summary>Reads the unpacked length from the trailer. <see cref="Unpack"/> holds the message to it.</summary>
    /// <exception cref="EtcdException">The message is too short for that length, or for any.</exception>
    public static uint LengthOf(in ReadOnlySequence<byte> packed)
    {
        if (packed.Length < LeastBytes)
            throw Malformed("it is cut off");
        Span<byte> length = stackalloc byte[sizeof(uint)];
        packed.Slice(packed.Length - length.Length).CopyTo(length);
        var announced = BinaryPrimitives.ReadUInt32LittleEndian(length);
        return announced <= HighestRatio * packed.Length ? announced : throw Malformed("it ends with no valid trailer");
    }

    /// <summary>Unpacks a message, and never more bytes than it has announced.</summary>
    /// <exception cref="EtcdException">The message is damaged, or has another length.</exception>
    public static ReadOnlySequence<byte> Unpack(in ReadOnlySequence<byte> packed, int length)
    {
        var bytes = new byte[length];
        using var gzip = new GZipStream(PipeReader.Create(packed).AsStream(), CompressionMode.Decompress);
        try
        {
            var count = gzip.ReadAtLeast(bytes, length, throwOnEndOfStream: false);
            // The last read also checks the CRC.
            if (count < length || gzip.ReadByte() >= 0)
                throw Malformed($"it does not have the {length} bytes that its trailer announces");
        }
        catch (InvalidDataException)
        {
            throw Malformed("it is no valid gzip");
        }

        return new ReadOnlySequence<byte>(bytes);
    }

    private static EtcdException Malformed(string reason) =>
        new(GrpcStatus.Internal, $"grpc: failed to decompress the received message: {reason}");
}
