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

    /// <summary>
    /// What a read of nil means for registers and counters. True: nothing, so it is left out, as in Knossos. That hides
    /// a lost write. False or null: nobody had written a value.
    /// </summary>
    public bool? IgnoresNilReads { get; init; }

    /// <summary>Whether reads of nil are left out in the notations of Knossos, unless the user has chosen.</summary>
    internal bool FollowsKnossos { get; init; }

    /// <summary>Whether the registers of Knossos start as 0 if no initial value is given.</summary>
    internal bool StartsAsZero { get; init; }
}
