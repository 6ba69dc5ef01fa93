using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.Programs;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>A schedule as a JSON file. People can read and edit it.</summary>
internal sealed record ScheduleFile
{
    private const string ThisFormat = "raftkv-schedule-2";

    public required string Format { get; init; }

    /// <summary>The name of the scenario.</summary>
    public required string Scenario { get; init; }

    /// <summary>The property that this schedule violated when it was written.</summary>
    public required string Violates { get; init; }

    /// <summary>The trace hash of that run. The same program always gives the same hash.</summary>
    public required string TraceHash { get; init; }

    public required ulong Seed { get; init; }
    public required ulong Noise { get; init; }

    /// <summary>The text of the trace line that ends the run; null: a violation does.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Until { get; init; }

    /// <summary>The compiled programs that run on the hosts; null for other scenarios.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ProgramOptions? Programs { get; init; }

    /// <summary>The incidents that take place; null: all that the seed draws.</summary>
    public required IReadOnlyList<Line>? Incidents { get; init; }

    /// <summary>The settings. Only the scenario knows their type.</summary>
    public required JsonObject Settings { get; init; }

    /// <summary>The schedule to run.</summary>
    [JsonIgnore]
    public Schedule Schedule { get; private init; } = null!;

    /// <summary>Creates the file for a schedule and its failure.</summary>
    public static ScheduleFile Of(Schedule schedule, SeedResult failure, IEnumerable<TraceLine> trace)
    {
        var told = trace.Concat(failure.LaterLines).Where(line => line.Incident is not null)
            .ToLookup(line => line.Incident!.Value);
        return new ScheduleFile
        {
            Format = ThisFormat,
            Scenario = schedule.Scenario.Name,
            Violates = failure.Property ?? "",
            TraceHash = failure.TraceHash.ToString("x32", CultureInfo.InvariantCulture),
            Seed = schedule.Seed,
            Noise = schedule.Noise,
            Until = schedule.Until,
            Programs = (schedule.Scenario as ProgramScenario)?.Options,
            Incidents = schedule.Plan?.Select(planned => new Line(
                (decimal)planned.AtTicks / TimeSpan.TicksPerSecond,
                IncidentText.Of(planned, told[planned.Incident], schedule.Scenario.Vocabulary),
                planned.Incident.Concern, planned.Incident.Lane, planned.Incident.Number)).ToArray(),
            Settings = (JsonObject)JsonSerializer.SerializeToNode(
                schedule.Settings, schedule.Scenario.SettingsType, ScheduleJson.Options)!,
            Schedule = schedule,
        };
    }

    /// <summary>Reads a file with a schedule of a scenario, or of compiled programs.</summary>
    /// <exception cref="InvalidDataException">The file is something else.</exception>
    public static ScheduleFile Read(string path, Scenario scenario)
    {
        try
        {
            var content = JsonNode.Parse(File.ReadAllText(path), null, new() { AllowDuplicateProperties = false })
                as JsonObject ?? throw new InvalidDataException($"{path} holds no schedule.");
            var format = content["format"]?.ToString() ?? throw new JsonException("It names no format.");
            if (format == FirstScheduleFormat.Name)
                FirstScheduleFormat.Convert(content, scenario.SettingsType);
            else if (format != ThisFormat)
                throw new InvalidDataException($"{path} has format {format}; this program reads {ThisFormat}.");
            if (content["programs"] is JsonObject options)
                FormerProgramOptions.Convert(options);
            var read = content.Deserialize<ScheduleFile>(ScheduleJson.Options)!;
            // A file from Windows may have backslashes.
            var programs = read.Programs?.WithPaths(each => Path.GetFullPath(each.Replace('\\', '/'), FolderOf(path)));
            if (programs is not null)
                scenario = new ProgramScenario(programs, scenario.Command);
            scenario = scenario.Related(read.Scenario) ?? scenario;
            if (read.Scenario != scenario.Name)
                throw new InvalidDataException(
                    $"{path} is a schedule of the scenario '{read.Scenario}', but this program runs "
                    + $"'{scenario.Name}'. Give it to the program that wrote it.");
            scenario.Convert(read.Settings);
            var schedule = read.ScheduleOf(scenario);
            if (scenario.ProblemOf(schedule.Settings) is { } problem)
                throw new InvalidDataException($"{path} cannot run: {problem}");
            return read with { Format = ThisFormat, Programs = programs, Schedule = schedule };
        }
        catch (JsonException malformed)
        {
            var place = malformed.Path is { } field ? $" at {field}:"
                : malformed.LineNumber is { } line ? $" line {line + 1}:" : "";
            throw new InvalidDataException(
                $"{path} is not a schedule of this version:{place} {JsonProblem.Of(malformed)}", malformed);
        }
    }

    /// <summary>Throws if a file cannot be written. It creates the folder, but changes no file.</summary>
    public static void RequireWritable(string path)
    {
        Directory.CreateDirectory(FolderOf(path));
        var options = Path.Exists(path) ? FileOptions.None : FileOptions.DeleteOnClose;
        File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.Write, options: options).Dispose();
    }

    /// <summary>Writes the file, and creates its folder if there is none.</summary>
    public void Write(string path)
    {
        var folder = Directory.CreateDirectory(FolderOf(path)).FullName;
        // Paths are relative to the file, so that it replays from any folder, in any clone and on any system.
        var programs = Programs?.WithPaths(
            each => Path.GetRelativePath(folder, each).Replace(Path.DirectorySeparatorChar, '/'));
        // The file keeps its date if a later version has another default.
        var portable = this with
        {
            Programs = programs is null ? null : programs with { Date = programs.Date ?? ProgramOptions.DefaultDate },
        };
        File.WriteAllText(path, JsonSerializer.Serialize(portable, ScheduleJson.Options) + "\n");
    }

    private Schedule ScheduleOf(Scenario scenario) => new(
        scenario, Seed, (ScenarioSettings)Settings.Deserialize(scenario.SettingsType, ScheduleJson.Options)!,
        Incidents?.Select(line => line is null ? throw new JsonException("An incident is null.") : new PlannedIncident(
            new Incident(line.Concern, line.Lane, line.Number), (long)(line.At * TimeSpan.TicksPerSecond))).ToArray(),
        Noise, Until)
    {
        RecordedViolation = Violates,
    };

    private static string FolderOf(string path) => Path.GetDirectoryName(Path.GetFullPath(path))!;

    /// <summary>One incident of a file.</summary>
    /// <param name="At">The time, in seconds since the start.</param>
    /// <param name="What">A description for the reader. It has no effect.</param>
    /// <param name="Concern">See <see cref="Incident"/>.</param>
    /// <param name="Lane">See <see cref="Incident"/>.</param>
    /// <param name="Number">See <see cref="Incident"/>.</param>
    internal sealed record Line(decimal At, string What, Concern Concern, int Lane, int Number);
}
