using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>
/// Reads the output of <see cref="SpanWriter"/> and rejects everything else: overlong varints,
/// lengths beyond the end. Every rejection is an <see cref="InvalidDataException"/> that names the field and its
/// offset.
/// </summary>
internal ref struct SpanReader(ReadOnlySpan<byte> source, string subject)
{
    private readonly ReadOnlySpan<byte> _source = source;

    public int Offset { get; private set; }

    public readonly int Remaining => _source.Length - Offset;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public byte Byte(string field)
    {
        if (Remaining == 0)
            throw Malformed(field, "is cut off");
        return _source[Offset++];
    }

    /// <summary>Reads a number between two bounds.</summary>
    public long Number(string field, long least = 0, long most = long.MaxValue)
    {
        var number = Varint(field);
        return number >= (ulong)least && number <= (ulong)most
            ? (long)number
            : throw Malformed(field, $"is {number}");
    }

    /// <summary>Reads a format version. Throws if this program does not support it.</summary>
    public int Version(FormatVersions versions)
    {
        var version = Byte("version");
        return versions.Problem(version) is { } problem
            ? throw new InvalidDataException($"Unreadable {subject}: {problem}")
            : version;
    }

    public ulong Fixed64(string field)
    {
        if (Remaining < sizeof(ulong))
            throw Malformed(field, "is cut off");
        var value = BinaryPrimitives.ReadUInt64LittleEndian(_source[Offset..]);
        Offset += sizeof(ulong);
        return value;
    }

    public ulong Varint(string field)
    {
        ulong value = 0;
        for (var shift = 0; ; shift += 7)
        {
            var next = Byte(field);
            if (shift == 63 && next > 1)
                throw Malformed(field, "exceeds 64 bits");
            value |= (ulong)(next & 0x7F) << shift;
            if (next >= 0x80)
                continue;
            if (next == 0 && shift > 0)
                throw Malformed(field, "is an overlong number");
            return value;
        }
    }

    /// <summary>
    /// Reads a number of items. Throws if that many items of at least <paramref name="itemBytes"/> bytes cannot follow.
    /// </summary>
    public int Count(string field, int itemBytes)
    {
        var count = Varint(field);
        if (count > (ulong)(Remaining / itemBytes))
            throw Malformed(field, $"is {count}, but only {Remaining} bytes remain");
        return (int)count;
    }

    public KvKey Key(string field) => new(_source[Bytes(field)]);

    public Range Bytes(string field)
    {
        var length = Count(field, 1);
        var start = Offset;
        Offset += length;
        return start..Offset;
    }

    public Range? OptionalBytes(string field) => Flag(field) ? Bytes(field) : null;

    public bool Flag(string field)
    {
        var value = Byte(field);
        return value <= 1 ? value == 1 : throw Malformed(field, $"is {value}, neither 0 nor 1");
    }

    public readonly void End()
    {
        if (Remaining > 0)
            throw Malformed("the end", $"is followed by {Remaining} bytes");
    }

    public readonly InvalidDataException Malformed(string field, string problem) =>
        new($"Malformed {subject}: {field} at byte {Offset} {problem}.");
}
