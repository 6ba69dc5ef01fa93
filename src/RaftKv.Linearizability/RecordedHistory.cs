using System.ComponentModel;
using RaftKv.Linearizability.Jepsen;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability;

/// <summary>A history that was read from a file. Every workload is checked as keys of a store.</summary>
public sealed class RecordedHistory
{
    private IReadOnlyList<string> _warnings = [];

    internal RecordedHistory(
        string kind,
        IReadOnlyList<Operation<KvInput, KvOutput>> operations,
        string? initial = null,
        IReadOnlyDictionary<int, string>? clientNames = null,
        IReadOnlyList<Operation<KvInput, KvOutput>>? failed = null)
    {
        (Kind, Title, Operations, Initial) = (kind, kind, operations, initial);
        Model = ModelWith(initial, clientNames);
        Model.Failed = failed ?? [];
    }

    /// <summary>The initial value of every key; null: absent.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? Initial { get; }

    /// <summary>The model to check the history against.</summary>
    public KvModel Model { get; }

    /// <summary>The operations, in the order of their calls.</summary>
    public IReadOnlyList<Operation<KvInput, KvOutput>> Operations { get; }

    /// <summary>How the file was read: the initial value, the events that were left out, the ignored fields.</summary>
    public IReadOnlyList<string> Notes { get; internal init; } = [];

    /// <summary>Reasons to doubt that a verdict says what it seems to say.</summary>
    public IReadOnlyList<string> Warnings
    {
        get => _warnings;
        internal init => _warnings = value;
    }

    /// <summary>The name of the model, one of <see cref="Workloads.All"/>.</summary>
    internal string Kind { get; }

    /// <summary>The name of the model for people.</summary>
    internal string Title { get; init; }

    /// <summary>Whether the user can choose the initial value.</summary>
    internal bool HasInitial { get; init; }

    /// <summary>Whether reads of nil say nothing.</summary>
    internal bool IgnoresNil { get; init; }

    /// <summary>The other reading, if the file has reads of nil and nobody has said what they mean.</summary>
    internal RecordedHistory? WithoutNilReads { get; init; }

    /// <summary>Why every system would pass with this history; null if there is something to judge.</summary>
    internal string? Lack { get; private set; }

    /// <summary>The line of each operation's call; empty if the file has times of its own.</summary>
    internal IReadOnlyList<int> Lines { get; init; } = [];

    internal bool HasClientEvents { get; init; }

    /// <summary>How many events were left out, and why; null if none.</summary>
    internal string? LeftOut { get; init; }

    /// <summary>The model with another initial value.</summary>
    internal KvModel ModelWith(string? initial, IReadOnlyDictionary<int, string>? clientNames = null) =>
        Workloads.DataTypeOf(Kind, initial) is { } type
            ? new() { DataType = type, ClientNames = clientNames }
            : new(initial) { ClientNames = clientNames, IsMutex = Kind == Workloads.Mutex };

    /// <summary>Adds a warning if every system would pass with this history.</summary>
    internal RecordedHistory WarnIfVacuous()
    {
        Lack = Operations.Count == 0 ? (HasClientEvents ? "no operation to check" : "no event of a client")
            : !Operations.Any(one => one.Outcome.IsKnown) ? "no completed operation"
            : Kind is not (Workloads.Kv or Workloads.Versioned)
                && !Operations.Any(one => one.Outcome.IsKnown && Reads(one.Input))
                ? "no completed read"
                : null;
        if (Lack is not null)
            _warnings = [.. _warnings, $"the history has {Lack}, so the verdict says nothing"];
        return this;
    }

    private bool Reads(KvInput input) => Workloads.IsQueue(Kind)
        ? input.Kind == KvKind.Delete
        : input.Transaction?.Then.Any(Reads) ?? input.Kind is KvKind.Get or KvKind.CompareAndSwap;
}
