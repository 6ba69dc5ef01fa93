namespace RaftKv.KeyValue;

/// <summary>Keeps a null array null. The conversion of C# would turn it into an empty value.</summary>
/// <remarks>
/// The swaps that take an array are generic. An overload for <c>byte[]</c> would also get the argument
/// <c>new(bytes, 0, 4)</c>, and such a call would no longer compile.
/// </remarks>
internal static class OptionalBytes
{
    public static ReadOnlyMemory<byte>? Of(IReadOnlyList<byte>? bytes)
    {
        if (bytes is null)
            return null;
        return bytes as byte[] ?? [.. bytes];
    }
}
