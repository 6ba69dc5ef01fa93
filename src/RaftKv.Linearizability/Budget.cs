namespace RaftKv.Linearizability;

/// <summary>
/// Limits for a check; without any, the check always ends with a verdict. When a limit is reached, the verdict is
/// <see cref="Verdict.Unknown"/>. With a limit on steps, a history gets the same verdict on every run; with a limit on
/// time it may not.
/// </summary>
public readonly record struct Budget
{
    /// <summary>The maximum number of steps. One step tries one operation in one state.</summary>
    public long? Steps { get; init; }

    /// <summary>The maximum memory for the search in bytes, without the history itself.</summary>
    public long? MemoryBytes { get; init; }

    /// <summary>The maximum time, measured by <see cref="Clock"/>.</summary>
    public TimeSpan? Time { get; init; }

    /// <summary>The clock for <see cref="Time"/>. Required if there is a time limit.</summary>
    public TimeProvider? Clock { get; init; }
}
