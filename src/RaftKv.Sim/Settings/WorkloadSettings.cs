namespace RaftKv.Sim.Settings;

/// <summary>The clients of a cluster, and their operations.</summary>
internal sealed record WorkloadSettings
{
    public required int Clerks { get; init; }

    /// <summary>The callers that share one Clerk. With several, a session has several requests in flight.</summary>
    public required int CallersPerClerk { get; init; }

    public required int Keys { get; init; }
    public required TimeSpan ThinkTime { get; init; }
    public required WorkloadMix Mix { get; init; }

    /// <summary>The time after which a Clerk tries another server.</summary>
    public required TimeSpan AttemptTimeout { get; init; }

    /// <summary>The time after which a Clerk gives an operation up; zero: never.</summary>
    public TimeSpan OperationTimeout { get; init; }

    /// <summary>The percentage of reads that go through the log.</summary>
    public required int LogReadPercent { get; init; }

    /// <summary>The percentage of the other reads that any server may answer.</summary>
    public required int AnyServerPercent { get; init; }

    /// <summary>The percentage of the other reads that are stale reads from one server.</summary>
    public required int StaleReadPercent { get; init; }

    /// <summary>Mean time between <see cref="Faults.ReadProbes"/>; zero: none.</summary>
    public required TimeSpan ReadProbeEvery { get; init; }

    /// <summary>Mean time between <see cref="Faults.IdleStretches"/>; zero: none.</summary>
    public TimeSpan IdleEvery { get; init; }

    /// <summary>The percentage of written values that fill several disk sectors.</summary>
    public required int LongValuePercent { get; init; }
}
