using System.Text.Json.Serialization;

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

    /// <summary>The arguments of the job that runs before the first replacement; null: there is none.</summary>
    public string? Migration { get; init; }

    /// <summary>The main assembly of that job; null: it is the new build.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? MigrationProgram { get; init; }

    /// <summary>The job that creates this build's schema before the setups; null: there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Migrator? PreviousMigration { get; init; }

    /// <summary>Whether every second seed returns to this build.</summary>
    public bool Rollback { get; init; }

    /// <summary>Whether the <see cref="Symptoms"/> ignore this deployment.</summary>
    public bool AllowFailedRequests { get; init; }

    /// <summary>The time for which requests may wait, or find the service unavailable; null: none is planned.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public TimeSpan? AllowedPause { get; init; }

    /// <summary>The main assemblies of this build and of the migrations.</summary>
    [JsonIgnore]
    public IEnumerable<string> Assemblies =>
        new[] { PreviousMigration?.Program, Program, MigrationProgram }.OfType<string>();

    public PreviousBuild WithPath(Func<string, string> convert) => this with
    {
        Program = convert(Program),
        MigrationProgram = MigrationProgram is null ? null : convert(MigrationProgram),
        PreviousMigration = PreviousMigration is { } job ? job with { Program = convert(job.Program) } : null,
    };
}

/// <summary>A migration that is a program of its own.</summary>
internal sealed record Migrator(string Program, string Arguments);
