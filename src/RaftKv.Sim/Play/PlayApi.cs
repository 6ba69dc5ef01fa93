using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Play;

/// <summary>
/// Answers the requests of the page. Each one names all actions, and the run begins anew for it. So nothing here
/// depends on an earlier request, and acting in the past needs no undo.
/// </summary>
/// <param name="opened">The run that the command line has named.</param>
internal sealed class PlayApi(Schedule opened)
{
    private const int MostActions = 1000;

    // The names of the runs that every play can open, in place of a lesson's.
    private const string ThreeServers = "three-servers";
    private const string FiveServers = "five-servers";
    private const string SeedPrefix = "seed-";

    private static readonly TimeSpan _longestRun = TimeSpan.FromMinutes(10);

    private static readonly JsonSerializerOptions _json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        RespectNullableAnnotations = true,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        Converters = { new JsonStringEnumConverter(allowIntegerValues: false), new MicrosecondsConverter() },
    };

    private readonly Dictionary<string, Lesson.Performance> _performances = [];

    /// <summary>The name of a run that differs from the opened one only in its actions; empty if none does.</summary>
    private string Origin => field ??= new[] { $"{SeedPrefix}{opened.Seed}", ThreeServers, FiveServers }
        .FirstOrDefault(name => WithoutActions(PerformanceOf(name).Schedule) == WithoutActions(opened), "");

    /// <summary>Returns a run with its film, as JSON.</summary>
    /// <exception cref="InvalidDataException">The request is wrong. The message is for the user.</exception>
    public string Run(string requestJson) => Run(Parse(requestJson));

    /// <summary>Like <see cref="Run(string)"/>, for a lesson as it is.</summary>
    public string RunLesson(string name) => Run(new Request(name, Actions: null, TimeSpan.Zero));

    /// <summary>Checks that the run of the command line is within the page's limits.</summary>
    /// <exception cref="InvalidDataException">It is not. The message names the limit.</exception>
    public void RequireShowable()
    {
        RequireLimits(opened);
        FilmRecorder.Record(opened);
    }

    /// <summary>Returns the content of a run's schedule file.</summary>
    /// <exception cref="InvalidDataException">The request is wrong. The message is for the user.</exception>
    public string Save(string requestJson)
    {
        var schedule = ScheduleOf(Parse(requestJson));
        var result = schedule.Run(TextWriter.Null);
        return JsonSerializer.Serialize(ScheduleFile.Of(schedule, result, result.Trace), ScheduleJson.Options) + "\n";
    }

    private string Run(Request request)
    {
        var schedule = ScheduleOf(request);
        var settings = schedule.Configuration;
        var film = FilmRecorder.Record(schedule);
        var result = film.Result;
        var failedAt = result.FailedAtTicks is { } ticks ? new TimeSpan(ticks) : (TimeSpan?)null;
        var run = new
        {
            OpenedTitle = opened.IsOpenEnded ? "Free play" : opened.Title,
            Title = schedule.IsOpenEnded ? $"Free play with {settings.Nodes} servers" : schedule.Title,
            Origin = request.Lesson is null ? Origin : null,
            schedule.IsOpenEnded,
            Lessons = Lesson.All.Select(each => new { each.Name, each.Title, each.Paper, each.Exercise, each.Answer }),
            Captions = request.Lesson is { } name ? PerformanceOf(name).Captions : [],
            schedule.Actions,
            settings.Faults.Duration,
            LongestDuration = schedule.IsOpenEnded ? _longestRun : settings.Faults.Duration,
            // The user has no use for the repair and the audit that follow their own run.
            End = failedAt ?? (schedule.IsOpenEnded ? settings.Faults.Duration : result.SimulatedTime),
            settings.Faults.Latency,
            WhyWatchOnly = UserAction.WhyWatchOnly(settings),
            result.Verdict,
            result.Violation,
            result.Property,
            Rule = result.Property is { } property ? result.Vocabulary.Explain(property) : null,
            TraceHash = result.TraceHash.ToString("x32", CultureInfo.InvariantCulture),
            opened.Scenario.Command,
            Film = film,
        };
        return JsonSerializer.Serialize(run, _json);
    }

    /// <summary>A schedule as text, because its lists do not compare by their items.</summary>
    private static string WithoutActions(Schedule schedule) => JsonSerializer.Serialize(
        new object?[]
        {
            schedule.Seed, schedule.Noise, schedule.Until, schedule.Plan,
            schedule.With([], schedule.IsOpenEnded ? TimeSpan.Zero : schedule.Settings.Faults.Duration).Settings,
        },
        ScheduleJson.Options);

    private static void RequireLimits(Schedule schedule)
    {
        var duration = schedule.Settings.Faults.Duration;
        if (schedule.IsOpenEnded && (duration <= TimeSpan.Zero || duration > _longestRun))
            throw new InvalidDataException($"A run lasts from 0 to {Seconds.Duration(_longestRun)}.");
        if (schedule.Configuration.Script?.Count > MostActions)
            throw new InvalidDataException($"A run has at most {MostActions} actions.");
    }

    private static Request Parse(string json)
    {
        try
        {
            return JsonSerializer.Deserialize<Request>(json, _json) ?? throw new JsonException("It is null.");
        }
        catch (JsonException malformed)
        {
            throw new InvalidDataException($"The request is malformed: {malformed.Message}", malformed);
        }
    }

    private Schedule ScheduleOf(Request request)
    {
        var schedule = request.Lesson is { } name ? PerformanceOf(name).Schedule : opened;
        if (request.Actions is not { } actions)
            return schedule;
        var duration = schedule.IsOpenEnded ? request.Duration : schedule.Settings.Faults.Duration;
        var changed = schedule.With(actions.Select(Present).ToArray(), duration);
        RequireLimits(changed);
        var problems = actions.Select(action => Present(action).WhyImpossibleIn(changed.Configuration));
        return problems.FirstOrDefault(problem => problem is not null) is { } first
            ? throw new InvalidDataException(first)
            : changed;

        static UserAction Present(UserAction? action) => action ?? throw new InvalidDataException("An action is null.");
    }

    private Lesson.Performance PerformanceOf(string name)
    {
        if (name is ThreeServers or FiveServers)
            return new(name == ThreeServers ? Playground.Empty : Playground.FiveServers, []);
        if (name.StartsWith(SeedPrefix, StringComparison.Ordinal)
            && ulong.TryParse(name.AsSpan(SeedPrefix.Length), CultureInfo.InvariantCulture, out var seed))
            return new(Schedule.Of(seed), []);
        if (_performances.TryGetValue(name, out var known))
            return known;
        var lesson = Lesson.All.FirstOrDefault(each => each.Name == name)
            ?? throw new InvalidDataException($"There is no lesson '{name}'.");
        _performances[name] = lesson.Perform();
        return _performances[name];
    }

    /// <summary>Names a run.</summary>
    /// <param name="Lesson">The name of a lesson, of free play or of a seed; null: the run of the command line.</param>
    /// <param name="Actions">The actions in place of those of that run; null: it stays as it is.</param>
    /// <param name="Duration">With actions, the length of a run that is open-ended.</param>
    private sealed record Request(string? Lesson, IReadOnlyList<UserAction?>? Actions, TimeSpan Duration);

    /// <summary>The page counts in microseconds, as the timeline does.</summary>
    private sealed class MicrosecondsConverter : JsonConverter<TimeSpan>
    {
        private const long Most = long.MaxValue / TimeSpan.TicksPerMicrosecond;

        public override TimeSpan Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetInt64() is >= 0 and <= Most and var micros
                ? TimeSpan.FromMicroseconds(micros)
                : throw new JsonException("A time is out of range.");

        public override void Write(Utf8JsonWriter writer, TimeSpan value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(value.Ticks / TimeSpan.TicksPerMicrosecond);
    }
}
