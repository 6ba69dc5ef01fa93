namespace RaftKv.Sim.Programs;

/// <summary>The build with which a service starts each seed, and the way from there to its new build.</summary>
internal sealed record PreviousBuild
{
    /// <summary>The main assembly.</summary>
    public required string Program { get; init; }

    /// <summary>Its arguments; null: those of the service.</summary>
    public string? Arguments { get; init; }

    /// <summary>Variables that take precedence over those of the service.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; init; } = Variables.None;

    /// <summary>The arguments with which the new build first runs as a job; null: it does not.</summary>
    public string? Migration { get; init; }

    /// <summary>Whether every second seed returns to this build.</summary>
    public bool Rollback { get; init; }

    /// <summary>Whether the <see cref="RequestWatch"/> ignores this deployment.</summary>
    public bool AllowFailedRequests { get; init; }

    public PreviousBuild WithPath(Func<string, string> convert) => this with { Program = convert(Program) };
}
