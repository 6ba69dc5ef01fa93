using System.Text;

namespace RaftKv.Sim.Programs;

/// <summary>Writes the fields of a frame; the counterpart of <see cref="AmqpReader"/>.</summary>
internal sealed class AmqpWriter
{
    private readonly List<byte> _bytes = [];

    /// <summary>Begins the payload of a method.</summary>
    public static AmqpWriter Of(AmqpMethod method) => new AmqpWriter().Long((int)method);

    public AmqpWriter Octet(int value) => Bytes([(byte)value]);

    public AmqpWriter Bit(bool value) => Octet(value ? 1 : 0);

    public AmqpWriter Short(int value) => Octet(value >> 8).Octet(value);

    public AmqpWriter Long(int value) => Short(value >> 16).Short(value);

    public AmqpWriter LongLong(long value) => Long((int)(value >> 32)).Long((int)value);

    /// <summary>Writes a short string. It has 255 bytes at most.</summary>
    public AmqpWriter Text(string text)
    {
        var length = Math.Min(text.Length, byte.MaxValue);
        return Octet(length).Bytes(Encoding.Latin1.GetBytes(text, 0, length));
    }

    public AmqpWriter LongBytes(ReadOnlySpan<byte> bytes) => Long(bytes.Length).Bytes(bytes);

    public AmqpWriter Table(AmqpTable table) => LongBytes(table.ToBytes());

    public AmqpWriter Field(AmqpField field)
    {
        Octet(field.Type);
        return field.Type is 'S' or 'x' or 'A' or 'F' ? LongBytes(field.Bytes) : Bytes(field.Bytes);
    }

    public AmqpWriter Bytes(ReadOnlySpan<byte> bytes)
    {
        _bytes.AddRange(bytes);
        return this;
    }

    public byte[] ToArray() => [.. _bytes];
}
