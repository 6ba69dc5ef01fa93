namespace RaftKv.Linearizability;

/// <summary>The result of a check.</summary>
public sealed record CheckResult
{
    internal CheckResult(Verdict verdict, long? provedUntil, long steps) =>
        (Verdict, ProvedUntil, Steps) = (verdict, provedUntil, steps);

    /// <summary>The verdict.</summary>
    public Verdict Verdict { get; init; }

    /// <summary>
    /// If the verdict is <see cref="Verdict.Unknown"/>, the time before which the history is linearizable. Operations
    /// that return at that time or later count as operations of unknown outcome. Null for the other verdicts.
    /// </summary>
    public long? ProvedUntil { get; init; }

    /// <summary>
    /// If the verdict is <see cref="Verdict.Unknown"/> and the model is the likely cause, what to change in it.
    /// </summary>
    public string? Advice { get; init; }

    /// <summary>The number of steps that the search took. It is the same on every machine.</summary>
    public long Steps { get; init; }
}
