using System.Text;

namespace RaftKv.KeyValue;

/// <summary>A version of a <see cref="IHostedClass"/>.</summary>
/// <param name="Number">Its number; 0: the class has none.</param>
/// <param name="Schema">Its commands and fields, in a form that only the class reads.</param>
internal sealed record HostedVersion(int Number, string Schema)
{
    public static HostedVersion None { get; } = new(0, "");

    /// <summary>Asks for the version in force. A server whose class has no version rejects it.</summary>
    public static KvRequest Question { get; } = new(KvOperation.Query, "$version");

    /// <exception cref="InvalidDataException">The bytes are malformed.</exception>
    public static HostedVersion Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new SpanReader(bytes, "version of a class");
        return Read(ref reader);
    }

    public static HostedVersion Read(ref SpanReader reader) =>
        new((int)reader.Number("version", 0, int.MaxValue), Encoding.UTF8.GetString(reader.Key("schema").Span));

    public byte[] Encode() => SpanWriter.Encode(Write);

    public void Write(ref SpanWriter writer)
    {
        writer.Varint((ulong)Number);
        writer.Bytes(Encoding.UTF8.GetBytes(Schema));
    }

    /// <summary>Hashes only the number, because each call looks its version up, and the schema is long.</summary>
    public override int GetHashCode() => Number;
}
