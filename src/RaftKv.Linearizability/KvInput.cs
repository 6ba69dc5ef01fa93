using System.ComponentModel;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability;

/// <summary>A request to a key-value store. A value of null means that the key is absent.</summary>
public readonly record struct KvInput
{
    /// <summary>Creates a request from its fields.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public KvInput(KvKind Kind, string Key, string? Value = null, string? Expected = null) =>
        (this.Kind, this.Key, this.Value, this.Expected) = (Kind, Key, Value, Expected);

    /// <summary>The kind of request.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public KvKind Kind { get; init; }

    /// <summary>The key; the first key of a scan; empty for a transaction.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Key { get; init; }

    /// <summary>The value to put, append or set; null for the other kinds.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? Value { get; init; }

    /// <summary>
    /// The value that a compare-and-swap expects; null: the key must be absent. For a scan, the end of the range, which
    /// is not included; null: no end.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? Expected { get; init; }

    /// <summary>The maximum number of keys that a scan reads; 0: no limit.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int Limit { get; init; }

    /// <summary>The transaction; null for the other kinds.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public KvTransaction? Transaction { get; init; }

    /// <summary>Reads <paramref name="key"/>.</summary>
    public static KvInput Get(string key) => new(KvKind.Get, key);

    /// <summary>Sets <paramref name="key"/> to <paramref name="value"/>.</summary>
    public static KvInput Put(string key, string value) => new(KvKind.Put, key, value);

    /// <summary>Adds <paramref name="value"/> to the end of the value of <paramref name="key"/>.</summary>
    public static KvInput Append(string key, string value) => new(KvKind.Append, key, value);

    /// <summary>Removes <paramref name="key"/>.</summary>
    public static KvInput Delete(string key) => new(KvKind.Delete, key);

    /// <summary>
    /// Sets <paramref name="key"/> to <paramref name="value"/> if it is <paramref name="expected"/>; null: absent.
    /// </summary>
    public static KvInput CompareAndSwap(string key, string? expected, string? value) =>
        new(KvKind.CompareAndSwap, key, value, expected);

    /// <summary>
    /// Reads the keys from <paramref name="from"/> up to, but not including, <paramref name="end"/> (null: no end) in
    /// ordinal order, at most <paramref name="limit"/> of them (0: no limit).
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static KvInput Scan(string from, string? end, int limit = 0) =>
        new(KvKind.Scan, from, Expected: end) { Limit = limit };

    /// <summary>Runs a transaction.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static KvInput Transact(KvTransaction transaction) =>
        new(KvKind.Transact, "") { Transaction = transaction };

    /// <summary>The request in words.</summary>
    public override string ToString() => KvWords.Describe(this, default);

    /// <summary>Takes the request apart.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Deconstruct(out KvKind kind, out string key, out string? value, out string? expected) =>
        (kind, key, value, expected) = (Kind, Key, Value, Expected);

    /// <summary>
    /// The part of a scan's range that its answer covers. Other operations stay as they are, and so does a scan whose
    /// page should not have ended there: it must have read the whole range.
    /// </summary>
    internal KvInput CoveredBy(in Outcome<KvOutput> outcome) =>
        outcome is { IsKnown: true, Value: { Next: { } next, Items.Count: > 0 and var count } }
        && (Limit == 0 || count <= Limit)
        && (Expected is null || string.CompareOrdinal(next, Expected) < 0)
            ? this with { Expected = next, Limit = 0 }
            : this;

    /// <summary>The first key after all keys that begin with <paramref name="prefix"/>; null: there is none.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string? EndOfPrefix(string prefix)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        var length = prefix.Length;
        while (length > 0 && prefix[length - 1] == char.MaxValue)
            length--;
        return length == 0 ? null : prefix[..(length - 1)] + (char)(prefix[length - 1] + 1);
    }
}
