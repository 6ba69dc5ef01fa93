using System.ComponentModel;

namespace RaftKv.Linearizability;

/// <summary>
/// A history that was read from a file. Registers, transactions and mutexes are checked as keys of a store.
/// </summary>
public sealed partial class RecordedHistory
{
    internal RecordedHistory(
        string kind, IReadOnlyList<Operation<KvInput, KvOutput>> operations, string? initial = null) =>
        (Kind, Operations, Initial, Model) = (kind, operations, initial, new KvModel(initial));

    /// <summary>The kind of the recorded system: kv, cas-register, multi-register or mutex.</summary>
    internal string Kind { get; }

    /// <summary>The initial value of every key; null: absent.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? Initial { get; }

    /// <summary>The model to check the history against.</summary>
    public KvModel Model { get; }

    /// <summary>The operations, in the order of their calls.</summary>
    public IReadOnlyList<Operation<KvInput, KvOutput>> Operations { get; }
}
