namespace RaftKv.Linearizability;

/// <summary>Tells <see cref="HistoryReader"/> what a file does not say about itself.</summary>
public sealed record HistoryOptions
{
    /// <summary>
    /// The model: cas-register, multi-register, list-append, set, counter, versioned-register, mutex, kv, fifo-queue or
    /// unordered-queue. Null: the reader recognises it from the operations.
    /// </summary>
    public string? Model { get; init; }

    /// <summary>
    /// The initial value of every register or counter: "nil", a string without quotes, or any other value as EDN. Null:
    /// registers start as nil, and counters as 0.
    /// </summary>
    public string? Initial { get; init; }

    /// <summary>Whether the registers of Knossos start as 0 if no initial value is given.</summary>
    internal bool StartsAsZero { get; init; }
}
