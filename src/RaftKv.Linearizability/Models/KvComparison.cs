using System.ComponentModel;

namespace RaftKv.Linearizability.Models;

/// <summary>
/// How a <see cref="KvCompare"/> compares strings, in ordinal order. An absent key is neither less nor greater.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum KvComparison : byte
{
    /// <summary>The value is the given one.</summary>
    Equal,

    /// <summary>The value is not the given one.</summary>
    NotEqual,

    /// <summary>There is a value, and it is less than the given one.</summary>
    Less,

    /// <summary>There is a value, and it is greater than the given one.</summary>
    Greater,
}

/// <summary>A condition on one key.</summary>
/// <param name="Key">The key.</param>
/// <param name="Comparison">How to compare.</param>
/// <param name="Value">The value to compare with; null: absent.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct KvCompare(string Key, KvComparison Comparison, string? Value)
{
    internal bool Holds(string? present) => Comparison switch
    {
        KvComparison.Equal => present == Value,
        KvComparison.NotEqual => present != Value,
        KvComparison.Less => present is not null && Value is not null && string.CompareOrdinal(present, Value) < 0,
        _ => present is not null && Value is not null && string.CompareOrdinal(present, Value) > 0,
    };
}

/// <summary>
/// Runs the operations of <paramref name="Then"/> if all conditions hold, otherwise those of <paramref name="Else"/>.
/// They run in order, and take effect at one moment. A transaction cannot contain transactions.
/// </summary>
/// <param name="Compares">The conditions. Without any, <paramref name="Then"/> runs.</param>
/// <param name="Then">The operations if all conditions hold.</param>
/// <param name="Else">The operations if a condition does not hold.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record KvTransaction(ValueList<KvCompare> Compares, ValueList<KvInput> Then, ValueList<KvInput> Else)
{
    /// <summary>The operations that run.</summary>
    public ValueList<KvInput> Branch(bool holds) => holds ? Then : Else;
}
