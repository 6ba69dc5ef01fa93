using System.Runtime.CompilerServices;
using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>
/// A condition on one key, or on all keys of a range. By default, the value must be equal to the expected one.
/// </summary>
/// <param name="Key">The key; empty if there is a <see cref="Range"/>.</param>
/// <param name="Expected">
/// The operand for <see cref="KvTarget.Value"/>; <see langword="null"/>: the key must be absent. An absent key has no
/// value, so every comparison of its value with another one fails.
/// </param>
public sealed record KvCompare(KvKey Key, ReadOnlyMemory<byte>? Expected)
{
    /// <summary>Compares a key's value with an array; <see langword="null"/>: the key must be absent.</summary>
    [OverloadResolutionPriority(1)]
    public KvCompare(KvKey key, byte[]? expected)
        : this(key, OptionalBytes.Of(expected))
    {
    }

    /// <summary>Compares a key's value with text, as UTF-8; <see langword="null"/>: the key must be absent.</summary>
    [OverloadResolutionPriority(-1)]
    public KvCompare(KvKey key, string? expected)
        : this(key, StrictUtf8.BytesOrNull(expected))
    {
    }

    /// <summary>The property of the key to compare.</summary>
    public KvTarget Target { get; init; }

    /// <summary>How the key must relate to the operand.</summary>
    public KvRelation Relation { get; init; }

    /// <summary>
    /// The operand for all targets but <see cref="KvTarget.Value"/>. For an absent key, these are 0.
    /// </summary>
    public long Number { get; init; }

    /// <summary>
    /// A range instead of the key. The condition must hold for each key in it. An empty range counts as an absent key.
    /// </summary>
    public KvScan? Range { get; init; }

    /// <summary>Whether a store without history understands the condition.</summary>
    internal bool IsPlain =>
        Target == KvTarget.Value && Relation == KvRelation.Equal && Number == 0 && Range is null;

    /// <summary>Compares a number of a key's metadata.</summary>
    public static KvCompare Of(KvKey key, KvTarget target, KvRelation relation, long number) =>
        new(key, null) { Target = target, Relation = relation, Number = number };

    /// <summary>Compares a key's value.</summary>
    public static KvCompare Of(KvKey key, KvRelation relation, ReadOnlyMemory<byte> value) =>
        new(key, value) { Relation = relation };

    /// <summary>Compares a key's value with text, as UTF-8.</summary>
    [OverloadResolutionPriority(-1)]
    public static KvCompare Of(KvKey key, KvRelation relation, string value) =>
        Of(key, relation, StrictUtf8.Encoding.GetBytes(value));

    /// <inheritdoc/>
    public override string ToString() => Range is null ? Key.Quoted() : $"{Range}";
}

/// <summary>The properties of a key that a <see cref="KvCompare"/> can compare.</summary>
public enum KvTarget : byte
{
    /// <summary>The value, byte by byte.</summary>
    Value,

    /// <summary>See <see cref="KvItem.Version"/>.</summary>
    Version,

    /// <summary>See <see cref="KvItem.CreateRevision"/>.</summary>
    CreateRevision,

    /// <summary>See <see cref="KvItem.ModRevision"/>.</summary>
    ModRevision,

    /// <summary>See <see cref="KvItem.Lease"/>.</summary>
    Lease,
}

/// <summary>How a key must relate to the operand of a <see cref="KvCompare"/>.</summary>
public enum KvRelation : byte
{
    /// <summary>Equal to the operand.</summary>
    Equal,

    /// <summary>Greater than the operand.</summary>
    Greater,

    /// <summary>Less than the operand.</summary>
    Less,

    /// <summary>Different from the operand.</summary>
    NotEqual,
}
