using System.ComponentModel;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability;

/// <summary>The answer to a <see cref="KvInput"/>.</summary>
public readonly record struct KvOutput
{
    private KvOutput(string? value, bool succeeded, bool showsValue, ValueList<KvItem>? items = null) =>
        (Value, Succeeded, ShowsValue, Items) = (value, succeeded, showsValue, items);

    /// <summary>The value that was found; null: the key was absent, or the answer does not show the value.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? Value { get; }

    /// <summary>
    /// Whether a compare-and-swap found the expected value, or the conditions of a transaction held; true for the other
    /// kinds.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool Succeeded { get; }

    /// <summary>Whether the answer shows the value that was found.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool ShowsValue { get; }

    /// <summary>The keys and values that a scan found, or the answers to the operations of a transaction.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueList<KvItem>? Items { get; }

    /// <summary>
    /// The key at which a scan must continue, if it stopped before the end of its range. Null: it read the whole range,
    /// up to its limit.
    /// </summary>
    internal string? Next { get; init; }

    /// <summary>The answer to a put, an append, a delete, or a compare-and-swap that took effect.</summary>
    public static KvOutput Done { get; } = new(null, succeeded: true, showsValue: false);

    /// <summary>The answer to a compare-and-swap that found another value than it expected.</summary>
    public static KvOutput Mismatch { get; } = new(null, succeeded: false, showsValue: false);

    /// <summary>The answer to a get; null: the key is absent.</summary>
    public static KvOutput Read(string? value) => new(value, succeeded: true, showsValue: true);

    /// <summary>The answer to a compare-and-swap that found this value in place of the one it expected.</summary>
    public static KvOutput Found(string? value) => new(value, succeeded: false, showsValue: true);

    /// <summary>The answer to a scan: what it found, in the order of the keys.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static KvOutput Scanned(params KvItem[] items) =>
        new(null, succeeded: true, showsValue: false, new ValueList<KvItem>(items));

    /// <summary>The answer to a transaction.</summary>
    /// <param name="succeeded">Whether the conditions held.</param>
    /// <param name="answers">The answers to the operations that ran, in order.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static KvOutput Transacted(bool succeeded, params KvItem[] answers) =>
        new(null, succeeded, showsValue: false, new ValueList<KvItem>(answers));

    /// <summary>The answer in a few words.</summary>
    public override string ToString() =>
        Items?.ToString() ?? (ShowsValue ? Value ?? "nothing" : Succeeded ? "done" : "refused");

    /// <summary>Whether this answer is correct if <paramref name="actual"/> is the complete answer.</summary>
    internal bool IsTrueOf(in KvOutput actual)
    {
        if (Succeeded != actual.Succeeded || (ShowsValue && Value != actual.Value))
            return false;
        if (Items is null || actual.Items is null)
            return true;
        if (Items.Count != actual.Items.Count)
            return false;
        for (var i = 0; i < Items.Count; i++)
        {
            if (Items[i].Key != actual.Items[i].Key || !Items[i].Output.IsTrueOf(actual.Items[i].Output))
                return false;
        }

        return true;
    }
}
