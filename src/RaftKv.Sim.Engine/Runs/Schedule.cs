using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>Determines one run completely.</summary>
/// <param name="Scenario">The system that runs.</param>
/// <param name="Seed">Determines every random choice.</param>
/// <param name="Settings">The scenario's settings, with the faults that may occur.</param>
/// <param name="Plan">The incidents that take place; null: all that the seed draws.</param>
/// <param name="Noise">Varies delays and time-outs, but not the incidents. 0 keeps those of the seed.</param>
/// <param name="Until">Ends the run like a failure at the first trace line with this text; null: nothing does.</param>
internal sealed record Schedule(
    Scenario Scenario, ulong Seed, ScenarioSettings Settings, IReadOnlyList<PlannedIncident>? Plan = null,
    ulong Noise = 0, string? Until = null)
{
    /// <summary>Another future, which begins in the middle of the run; null: none.</summary>
    public Branch? Branch { get; init; }

    /// <summary>Whether the run has a <see cref="Watchdog"/>. If not, it stays on the caller's thread.</summary>
    public bool IsWatched { get; init; } = true;

    /// <summary>The property that the run violated when its file was written; empty: none.</summary>
    public string RecordedViolation { get; init; } = "";

    /// <summary>The name of this run in messages, such as <c>seed 7</c>.</summary>
    public string Name => $"{Scenario.RunWord} {Seed}";

    /// <summary>The <see cref="Name"/> at the beginning of a sentence.</summary>
    public string Title => char.ToUpperInvariant(Name[0]) + Name[1..];

    /// <summary>The usual name of this run's files, without an extension.</summary>
    public string FileName => $"{Scenario.RunWord}-{Seed}";

    /// <summary>Runs the schedule.</summary>
    /// <param name="trace">Receives the trace. Null: no trace is recorded, which is faster.</param>
    /// <param name="escapes">The detector of this thread; null: none.</param>
    /// <param name="recordsIncidents">Whether to fill <see cref="SeedResult.Incidents"/>.</param>
    /// <param name="prepare">
    /// Called with the empty world, unless it is a world of compiled programs: that is in another process.
    /// </param>
    /// <exception cref="StuckException">An event does not end.</exception>
    public SeedResult Run(
        TextWriter? trace = null, EscapeDetector? escapes = null, bool recordsIncidents = false,
        Action<SimWorld>? prepare = null) => Scenario.Execute(this, trace, escapes, recordsIncidents, prepare);
}
