using System.Buffers.Binary;

namespace RaftKv.Sim.Programs;

/// <summary>A frame of AMQP 0-9-1.</summary>
internal sealed record AmqpFrame(byte Type, ushort Channel, byte[] Payload)
{
    public const byte Method = 1, Header = 2, Body = 3, Heartbeat = 8;

    /// <summary>The bytes around the payload.</summary>
    public const int Overhead = 8;

    /// <summary>RabbitMQ's default for the size of a whole frame.</summary>
    public const int Largest = 131_072;

    private const byte End = 0xCE;

    /// <summary>The first bytes that a client sends.</summary>
    public static ReadOnlySpan<byte> Greeting => "AMQP\0\0\t\u0001"u8;

    /// <summary>Takes a frame from the front of some bytes.</summary>
    /// <returns>Null if it has not arrived completely.</returns>
    /// <exception cref="AmqpException">The bytes are something else.</exception>
    public static AmqpFrame? Take(ref ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < Overhead)
            return null;
        var size = BinaryPrimitives.ReadUInt32BigEndian(bytes[3..]);
        if (bytes[0] is not (Method or Header or Body or Heartbeat) || size > Largest)
            throw AmqpException.Malformed($"type {bytes[0]} with {size} bytes");
        var length = (int)size + Overhead;
        if (bytes.Length < length)
            return null;
        if (bytes[length - 1] != End)
            throw AmqpException.Malformed("the end marker is missing");
        var channel = BinaryPrimitives.ReadUInt16BigEndian(bytes[1..]);
        var frame = new AmqpFrame(bytes[0], channel, [.. bytes.Slice(Overhead - 1, (int)size)]);
        bytes = bytes[length..];
        return frame;
    }

    public byte[] ToBytes() => new AmqpWriter().Octet(Type).Short(Channel).LongBytes(Payload).Octet(End).ToArray();
}
