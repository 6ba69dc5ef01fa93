using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>A key: any bytes, ordered by their values. Text converts to a key as UTF-8.</summary>
public sealed class KvKey : IEquatable<KvKey>, IComparable<KvKey>
{
    private const int LongestQuoted = 60;

    // Random in every process, so that clients cannot choose colliding keys.
    private static readonly long _hashSeed =
        ((long)StringComparer.Ordinal.GetHashCode("seed") << 32) ^ StringComparer.Ordinal.GetHashCode("key");

    private readonly byte[] _bytes;

    /// <summary>Creates a key from a copy of the bytes.</summary>
    public KvKey(ReadOnlySpan<byte> bytes) => _bytes = bytes.ToArray();

    private KvKey(byte[] bytes) => _bytes = bytes;

    /// <summary>The empty key. It comes before all others, and the store cannot contain it.</summary>
    public static KvKey Empty { get; } = new([]);

    /// <summary>The bytes.</summary>
    public ReadOnlyMemory<byte> Bytes => _bytes;

    /// <summary>The number of bytes.</summary>
    public int Length => _bytes.Length;

    /// <summary>The key that follows this one directly: the same bytes and a 0.</summary>
    public KvKey Next => new([.. _bytes, 0]);

    /// <summary>The beginning of the keys that belong to the cluster itself.</summary>
    internal static ReadOnlySpan<byte> InternalPrefix => "\0raftkv/"u8;

    /// <summary>The first key after those that belong to the cluster itself.</summary>
    internal static KvKey AfterInternal { get; } = new KvKey(InternalPrefix).After!;

    /// <summary>The key under which a controller keeps the map of the shards.</summary>
    internal static KvKey OfShardMap { get; } = "shards";

    /// <summary>The key under which a controller keeps the limits of the nodes.</summary>
    internal static KvKey OfNodeLimits { get; } = "limits";

    internal ReadOnlySpan<byte> Span => _bytes;

    /// <summary>The key's own array, for <see cref="Sharing"/>. Never change it.</summary>
    internal byte[] SharedBytes => _bytes;

    /// <summary>Whether the key belongs to the cluster itself.</summary>
    internal bool IsInternal => Span.StartsWith(InternalPrefix);

    /// <summary>The first key after all that begin with this one; <see langword="null"/> if there is none.</summary>
    internal KvKey? After
    {
        get
        {
            var length = Span.TrimEnd((byte)0xFF).Length;
            if (length == 0)
                return null;
            var after = _bytes[..length];
            after[^1]++;
            return new KvKey(after);
        }
    }

    /// <summary>A hash that differs between processes. No order and no result may depend on it.</summary>
    internal uint SeededHash => (uint)XxHash3.HashToUInt64(_bytes, _hashSeed);

    /// <summary>Encodes text as UTF-8.</summary>
    /// <exception cref="ArgumentException">The text is not well-formed UTF-16.</exception>
    [return: NotNullIfNotNull(nameof(text))]
    public static implicit operator KvKey?(string? text) =>
        text is null ? null : text.Length == 0 ? Empty : new KvKey(StrictUtf8.Encoding.GetBytes(text));

    /// <summary>Whether two keys have the same bytes.</summary>
    public static bool operator ==(KvKey? left, KvKey? right) => left is null ? right is null : left.Equals(right);

    /// <summary>Whether two keys have different bytes.</summary>
    public static bool operator !=(KvKey? left, KvKey? right) => !(left == right);

    /// <summary>Whether left comes before right.</summary>
    public static bool operator <(KvKey left, KvKey right) => left.CompareTo(right) < 0;

    /// <summary>Whether left comes after right.</summary>
    public static bool operator >(KvKey left, KvKey right) => left.CompareTo(right) > 0;

    /// <summary>Whether left does not come after right.</summary>
    public static bool operator <=(KvKey left, KvKey right) => left.CompareTo(right) <= 0;

    /// <summary>Whether left does not come before right.</summary>
    public static bool operator >=(KvKey left, KvKey right) => left.CompareTo(right) >= 0;

    /// <summary>Whether the key begins with the bytes of another.</summary>
    public bool StartsWith(KvKey prefix) => Span.StartsWith(prefix.Span);

    /// <inheritdoc/>
    public int CompareTo(KvKey? other) => other is null ? 1 : Span.SequenceCompareTo(other.Span);

    /// <inheritdoc/>
    public bool Equals(KvKey? other) => other is not null && Span.SequenceEqual(other.Span);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as KvKey);

    /// <inheritdoc/>
    public override int GetHashCode() => (int)SeededHash;

    /// <summary>The key as text. Bytes that are not UTF-8 become replacement characters.</summary>
    public override string ToString() => Encoding.UTF8.GetString(_bytes);

    /// <summary>Creates a key from the <see cref="SharedBytes"/> of another, without a copy.</summary>
    internal static KvKey Sharing(byte[] bytes) => new(bytes);

    /// <summary>The key for any name. A name that is too long, or is no valid text, becomes its hash.</summary>
    /// <remarks>No text has the bytes 0xFE and 0xFF, so no other name has such a key.</remarks>
    internal static KvKey OfName(string prefix, string name, int longest)
    {
        KvKey start = prefix;
        var bytes = new byte[Encoding.UTF8.GetByteCount(prefix + name)];
        if (Utf8.FromUtf16(prefix + name, bytes, out _, out _, replaceInvalidSequences: false) != default)
            return new KvKey([.. start.Span, 0xFE, .. SHA256.HashData(MemoryMarshal.AsBytes(name.AsSpan()))]);
        return bytes.Length <= longest ? new KvKey(bytes) : new KvKey([.. start.Span, 0xFF, .. SHA256.HashData(bytes)]);
    }

    /// <summary>Quotes the key for a message. A long key is shortened, and control characters are escaped.</summary>
    internal string Quoted(int longest = LongestQuoted)
    {
        var text = ToString();
        if (text.Length <= longest)
            return $"'{Escaped(text)}'";
        var shown = char.IsHighSurrogate(text[longest - 1]) ? longest - 1 : longest;
        return string.Create(
            CultureInfo.InvariantCulture, $"'{Escaped(text[..shown])}…' ({text.Length} characters)");
    }

    private static string Escaped(string text) => !text.Any(char.IsControl)
        ? text
        : string.Concat(text.Select(letter => char.IsControl(letter) ? $"\\x{(int)letter:x2}" : $"{letter}"));
}
