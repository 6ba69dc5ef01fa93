namespace RaftKv.KeyValue;

/// <summary>
/// The value of <see cref="LeaderCalls.State"/>: a part of the state that the operator trusts. The last one replaces
/// the instance on every server.
/// </summary>
/// <param name="Of">The whole state.</param>
/// <param name="Offset">The position of the part.</param>
/// <param name="Bytes">The part.</param>
internal sealed record StatePiece(TrustedState Of, int Offset, ReadOnlyMemory<byte> Bytes)
{
    public bool IsLast => Offset + Bytes.Length == Of.Length;

    /// <exception cref="InvalidDataException">The bytes are malformed.</exception>
    public static StatePiece Decode(ReadOnlyMemory<byte> value)
    {
        var reader = new SpanReader(value.Span, "state of a class");
        var whole = new TrustedState(
            (int)reader.Number("version", 0, int.MaxValue), reader.Number("number of commands"),
            reader.Fixed64("hash of the commands"), (int)reader.Number("oldest reader", 0, int.MaxValue),
            (int)reader.Number("length", 0, Array.MaxLength));
        return new StatePiece(whole, (int)reader.Number("offset", 0, whole.Length), value[reader.Bytes("piece")]);
    }

    public byte[] Encode() => SpanWriter.Encode((ref writer) =>
    {
        writer.Varint((ulong)Of.Version);
        writer.Varint((ulong)Of.Commands);
        writer.Fixed64(Of.Digest);
        writer.Varint((ulong)Of.OldestReader);
        writer.Varint((ulong)Of.Length);
        writer.Varint((ulong)Offset);
        writer.Bytes(Bytes.Span);
    });
}

/// <summary>Describes the state of one server after a number of commands.</summary>
internal sealed record TrustedState(int Version, long Commands, ulong Digest, int OldestReader, int Length);
