using System.Buffers.Binary;

namespace RaftKv.Sim.Programs;

/// <summary>Reads the fields of a frame. Texts are read as Latin-1, which keeps the bytes of any encoding.</summary>
internal sealed class AmqpReader(byte[] bytes)
{
    private int _position;

    public bool IsAtEnd => _position == bytes.Length;

    public byte Octet() => Bytes(1)[0];

    public ushort Short() => BinaryPrimitives.ReadUInt16BigEndian(Bytes(2));

    public int Long() => BinaryPrimitives.ReadInt32BigEndian(Bytes(4));

    public long LongLong() => BinaryPrimitives.ReadInt64BigEndian(Bytes(8));

    /// <summary>Reads neighbouring flags, which share one byte.</summary>
    public bool[] Bits()
    {
        var bits = Octet();
        return [.. Enumerable.Range(0, 8).Select(index => ((bits >> index) & 1) == 1)];
    }

    public string Text() => Wire.Text(Bytes(Octet()));

    public byte[] LongBytes() => Bytes(Long());

    public AmqpTable Table() => AmqpTable.Parse(LongBytes());

    public AmqpField Field()
    {
        var type = (char)Octet();
        return new AmqpField(type, Wire.Text(type switch
        {
            'V' => [],
            't' or 'b' or 'B' => Bytes(1),
            's' or 'u' => Bytes(2),
            'I' or 'i' or 'f' => Bytes(4),
            'D' => Bytes(5),
            'l' or 'd' or 'T' => Bytes(8),
            'S' or 'x' or 'A' or 'F' => LongBytes(),
            _ => throw AmqpException.Malformed($"a table has a field of the type {(int)type}"),
        }));
    }

    public byte[] Bytes(int count)
    {
        if (count < 0 || count > bytes.Length - _position)
            throw AmqpException.Malformed("a field is longer than its frame");
        _position += count;
        return bytes[(_position - count).._position];
    }
}
