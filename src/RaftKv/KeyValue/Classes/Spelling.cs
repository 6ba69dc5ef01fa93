namespace RaftKv.KeyValue;

/// <summary>
/// The part of a class's encoded value that is no value: the text of a refusal, which objects are shared, and the type
/// of a collection. Sound servers may differ in it.
/// </summary>
internal static class Spelling
{
    /// <summary>Whether the default serializer's bytes may have a reference, or the type of a collection.</summary>
    public static bool MayBeIn(ReadOnlySpan<byte> value) => value.Contains((byte)'$')
        && (value.IndexOf("{\"$at\":"u8) >= 0 || value.IndexOf("{\"$ref\":"u8) >= 0
            || value.IndexOf("\"$items\":"u8) >= 0);

    /// <summary>A full store's refusal counts, too. It has the store's size, which includes such results.</summary>
    public static bool MayBeIn(in KvResult result) => result.Refusal?.Reason == KvReason.StoreFull
        || (result.Value is { } value && (!result.Succeeded || MayBeIn(value.Span)));
}

/// <summary>The two hashes of a command's result.</summary>
/// <param name="Bytes">That of its bytes. Release 0.13.0 knows only this one, so each stamp has it.</param>
/// <param name="Value">That of the result without its <see cref="Spelling"/>. For most results, it is the same.</param>
internal readonly record struct ResultHash(ulong Bytes, ulong Value)
{
    public bool HasSpelling => Bytes != Value;

    /// <summary>The log of release 0.13.0 has no hashes of values, so there only equal bytes match a refusal.</summary>
    public bool Matches(ResultHash other) => Bytes == other.Bytes || Value == other.Value;
}
