using System.ComponentModel;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability;

/// <summary>
/// The state of a key-value store: the keys that differ from their initial value, in ordinal order. Immutable.
/// </summary>
public sealed class KvModelState
{
    private readonly string[] _keys;
    private readonly string?[] _values;
    private readonly string? _initial;
    private readonly int _hash;

    internal KvModelState(string? initial)
        : this([], [], initial, 0)
    {
    }

    // The hash combines the hashes of the entries, so that changing one entry does not need the others.
    private KvModelState(string[] keys, string?[] values, string? initial, int hash) =>
        (_keys, _values, _initial, _hash) = (keys, values, initial, hash);

    /// <summary>The value of a key; null: it is absent.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? this[string key] => Find(key) is >= 0 and var at ? _values[at] : _initial;

    /// <inheritdoc/>
    public override bool Equals(object? obj) =>
        obj is KvModelState other
        && (ReferenceEquals(this, other)
            || (_hash == other._hash
                && _keys.AsSpan().SequenceEqual(other._keys)
                && _values.AsSpan().SequenceEqual(other._values)));

    /// <inheritdoc/>
    public override int GetHashCode() => _hash;

    /// <summary>Returns the state with another value for one key.</summary>
    internal KvModelState With(string key, string? value)
    {
        var at = Find(key);
        var before = at < 0 ? _initial : _values[at];
        if (value == before)
            return this;
        var hash = _hash ^ HashOf(key, before) ^ HashOf(key, value);
        if (at < 0)
        {
            at = ~at;
            return new(
                [.. _keys[..at], key, .. _keys[at..]],
                [.. _values[..at], value, .. _values[at..]],
                _initial,
                hash);
        }

        if (value == _initial)
        {
            return new(
                [.. _keys[..at], .. _keys[(at + 1)..]],
                [.. _values[..at], .. _values[(at + 1)..]],
                _initial,
                hash);
        }

        string?[] values = [.. _values];
        values[at] = value;
        return new KvModelState(_keys, values, _initial, hash);
    }

    private int HashOf(string key, string? value) => value == _initial ? 0 : HashCode.Combine(key, value);

    /// <summary>
    /// The present keys from <c>from</c> up to, but not including, <c>end</c>; at most <c>limit</c> (0: no limit).
    /// </summary>
    internal KvItem[] Range(string from, string? end, int limit)
    {
        if (_initial is not null)
            throw new InvalidOperationException("A scan needs a model whose keys start absent.");
        var items = new List<KvItem>();
        var at = Find(from);
        for (at = at < 0 ? ~at : at; at < _keys.Length && (limit == 0 || items.Count < limit); at++)
        {
            if (end is not null && string.CompareOrdinal(_keys[at], end) >= 0)
                break;
            if (_values[at] is { } value)
                items.Add(KvItem.Of(_keys[at], value));
        }

        return [.. items];
    }

    private int Find(string key) => Array.BinarySearch(_keys, key, StringComparer.Ordinal);
}
