using System.Globalization;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.Reports;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary>The sweep of <see cref="Scenario.Run(ulong, ulong)"/>, which throws what the command would print.</summary>
internal static class UnitTestSweep
{
    private const int MostSteps = 12;

    /// <summary>Somebody waits for a red test, so its report gets less time than that of a sweep.</summary>
    private static readonly TimeSpan _reportTime = TimeSpan.FromSeconds(15);

    /// <summary>Seeds that no test with a fixed range runs.</summary>
    public static SeedRange NewSeeds() =>
        SeedRange.Endless with { First = (ulong)Random.Shared.NextInt64(1_000_000, 1_000_000_000_000) };

    public static void Run(Scenario scenario, SeedRange seeds, TimeSpan timeLimit)
    {
        RuntimeMembers.Require();
        var sweep = new Sweep(
            () => new LocalRunner(scenario.ScheduleOf)
            {
                AlsoRepeats = seed => seed == seeds.First || RepeatedSeeds.Includes(seed),
            },
            seeds, Environment.ProcessorCount, timeLimit, stopAfter: 1)
        {
            InsistsOnOneSeed = true,
        };
        sweep.Run(progress: null);
        var (all, ran) = (sweep.Result, seeds with { Last = seeds.First + (ulong)sweep.Finished - 1 });
        if (sweep.NotPassed.OrderBy(each => each.Verdict != SeedVerdict.Failed).FirstOrDefault() is { } result)
        {
            var lines = Describe(scenario.ScheduleOf(result.Seed), result);
            throw new ScenarioException(result.Seed, result.Property, string.Join('\n', lines));
        }

        if (all.Missed is [var (missed, _), ..])
            throw new ScenarioException(null, missed, string.Join('\n', all.Missed.Select(each => each.Text)));
        if (all.NeverTrue is [var name, ..])
            throw new ScenarioException(null, name, $"{name}: this was never true in the seeds {ran}");
        var figures = SweepFigures.Of(all, SituationDetail.None);
        scenario.Print(string.Join('\n', [$"Seeds       {ran}", .. figures, SweepReport.Verdict(all)]));
    }

    /// <summary>Runs a schedule once, on this thread and without a watchdog, so that a debugger can stop it.</summary>
    public static void Replay(Schedule schedule)
    {
        var result = (schedule with { IsWatched = false }).Run();
        if (result.Verdict != SeedVerdict.Passed)
            throw new ScenarioException(result.Seed, result.Property, string.Join('\n', Headline(result)));
        using var text = new StringWriter { NewLine = "\n" };
        text.WriteLine($"{schedule.Name} passed");
        ScheduleArgument.ExplainPass(schedule, text);
        schedule.Scenario.Print($"{text}".TrimEnd());
    }

    private static IEnumerable<string> Describe(Schedule schedule, SeedResult result)
    {
        // A stuck event would hang again, and a run that does not repeat cannot be reduced.
        if (result is not { Verdict: SeedVerdict.Failed, StuckAt: null }
            || result.Property is null or RepeatedSeeds.Property)
            return Message(result, []);
        // Several tests may fail at the same seed.
        var name = Path.ChangeExtension(FailureReport.PageOf(schedule), $".{(uint)result.TraceHash:x8}.html");
        var page = Path.GetFullPath(name);
        try
        {
            using var escapes = new EscapeDetector();
            if (!FailureReport.Write(schedule, page, escapes, _reportTime, command: AsCall))
                return Message(result, [$"The seed passes when it runs again. {RepeatedSeeds.Advice}"]);
            var path = Path.ChangeExtension(page, ".json");
            var file = ScheduleFile.Read(path, schedule.Scenario);
            var reduced = file.Schedule.Run(TextWriter.Null);
            return reduced.Property == result.Property
                ? Message(reduced, [.. Steps(file.Incidents!, reduced), $"The report is {page}"], path)
                : Message(result, [$"The report is {page}"]);
        }
        catch (Exception problem)
        {
            // The verdict matters more than its explanation.
            return Message(result, [$"The report could not be written: {problem.Message}"]);
        }
    }

    /// <summary>All lines are about one run: that of the schedule's file, or else the whole seed.</summary>
    private static IEnumerable<string> Message(SeedResult run, string[] details, string? file = null)
    {
        var seed = run.Seed;
        // Only a sweep runs a seed several times, and compares the runs.
        var repeat = run is { Property: RepeatedSeeds.Property, FailedAtTicks: null }
            ? $"{nameof(Scenario.Run)}({seed}, {seed})"
            : $"{nameof(Scenario.Replay)}({(file is null ? $"{seed}" : Literal(file))})";
        var trace = AsCall(["replay", file ?? $"{seed}", "--trace"]);
        return [.. Headline(run), .. details, $"To repeat it, call {repeat}. To print its trace, call {trace}."];
    }

    private static IEnumerable<string> Headline(SeedResult run)
    {
        yield return $"seed {run.Seed} {run.Verdict.ToString().ToLowerInvariant()}: {run.Violation}";
        if (run.Exception is { } exception)
            yield return exception;
    }

    private static IEnumerable<string> Steps(IReadOnlyList<ScheduleFile.Line> incidents, SeedResult reduced)
    {
        yield return incidents.Count == 0
            ? "It also fails without any fault or repeated operation."
            : "A reduced run fails with these faults and operations:";
        var steps = incidents.Select(incident => (incident.At, incident.What))
            .Concat(WrongCallsWithoutIncident(reduced)).OrderBy(step => step.At).ToArray();
        if (steps.Length > MostSteps)
            yield return $"  {steps.Length - MostSteps} earlier ones, and then";
        foreach (var (at, what) in steps.TakeLast(MostSteps))
            yield return string.Create(CultureInfo.InvariantCulture, $"{at,9:F4} s  {what}");
    }

    /// <summary>A schedule lists only what a run can do without. So it lacks the scenario's own calls.</summary>
    private static IEnumerable<(decimal At, string What)> WrongCallsWithoutIncident(SeedResult run)
    {
        var linesOfCalls = run.Trace.Where(line => line is { Kind: TraceKind.Client, Incident: null })
            .ToLookup(line => line.Text.Split(' ', 3, StringSplitOptions.RemoveEmptyEntries).ElementAtOrDefault(1));
        foreach (var lines in run.Contradiction.Select(call => linesOfCalls[call.Name]).Where(lines => lines.Any()))
        {
            var first = lines.First();
            var story = IncidentText.Of(new PlannedIncident(default, first.TimeTicks), lines, run.Vocabulary);
            var at = (decimal)first.TimeTicks / TimeSpan.TicksPerSecond;
            yield return (at, first.Node is { } node ? $"{node}: {story}" : story);
        }
    }

    /// <summary>A test has no command line, so it gets each command as C#.</summary>
    private static string AsCall(string[] arguments) =>
        $"{nameof(Scenario.RunCommandLine)}([{string.Join(", ", arguments.Select(Literal))}])";

    private static string Literal(string text) => $"\"{text.Replace(@"\", @"\\").Replace("\"", "\\\"")}\"";
}
