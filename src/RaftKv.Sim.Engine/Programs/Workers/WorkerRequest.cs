using System.Text.Json;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// A <see cref="Schedule"/> without its scenario, which the <see cref="ProgramWorker"/> knows already. The worker
/// answers with a <see cref="SeedResult"/>.
/// </summary>
internal sealed record WorkerRequest(
    ulong Seed, ScenarioSettings Settings, IReadOnlyList<PlannedIncident>? Plan, ulong Noise, string? Until,
    Branch? Branch)
{
    /// <summary>Requests and answers have one line each.</summary>
    public static JsonSerializerOptions Json { get; } = new(ScheduleJson.Options) { WriteIndented = false };

    /// <summary>Another system of the worker's programs and databases, under its rules; null: its own.</summary>
    public ProgramOptions? Options { get; init; }

    /// <summary>Whether the answer has the trace.</summary>
    public bool RecordsTrace { get; init; }

    /// <summary>Whether that trace has the <see cref="RunValues"/>, too.</summary>
    public bool RecordsValues { get; init; }

    /// <summary>Whether the answer has the incidents.</summary>
    public bool RecordsIncidents { get; init; }

    /// <summary>The time of a <see cref="Breakpoint"/>; null: there is none.</summary>
    public TimeSpan? BreakAt { get; init; }

    /// <summary>
    /// Whether the worker waits for a debugger, and stops in it. Otherwise it stops by writing the time in ticks as a
    /// line, and waits for a line of input.
    /// </summary>
    public bool UsesDebugger { get; init; }

    public static WorkerRequest Of(Schedule schedule) =>
        new(schedule.Seed, schedule.Settings, schedule.Plan, schedule.Noise, schedule.Until, schedule.Branch);

    public Schedule ScheduleOf(Scenario scenario) =>
        new(scenario, Seed, Settings, Plan, Noise, Until) { Branch = Branch };
}

/// <summary>The programs of a worker, and the copies that were made of them.</summary>
/// <param name="Options">The programs.</param>
/// <param name="Copies">The folder of the <see cref="Runtime.ProgramCopy"/> for each main assembly.</param>
/// <param name="Databases">The <see cref="PostgresServer.Folder"/> for each service of that kind.</param>
internal sealed record WorkerSettings(
    ProgramOptions Options, IReadOnlyDictionary<string, string> Copies, IReadOnlyDictionary<string, string> Databases);
