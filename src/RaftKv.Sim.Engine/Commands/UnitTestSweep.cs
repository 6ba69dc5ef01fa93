using System.Globalization;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.Reports;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary>The sweep of <see cref="Scenario.Run"/>, which throws what the command would print.</summary>
internal static class UnitTestSweep
{
    private const int MostSteps = 12;

    /// <summary>Somebody waits for a red test, so its report gets less time than that of a sweep.</summary>
    private static readonly TimeSpan _reportTime = TimeSpan.FromSeconds(15);

    public static void Run(Scenario scenario, SeedRange seeds)
    {
        var sweep = new Sweep(
            () => new LocalRunner(scenario.ScheduleOf)
            {
                AlsoRepeats = seed => seed == seeds.First || RepeatedSeeds.Includes(seed),
            },
            seeds, Environment.ProcessorCount, TimeSpan.MaxValue, stopAfter: 1);
        sweep.Run(progress: null);
        if (sweep.NotPassed.OrderBy(each => each.Verdict != SeedVerdict.Failed).FirstOrDefault() is { } result)
        {
            var lines = Describe(scenario.ScheduleOf(result.Seed), result);
            throw new ScenarioException(result.Seed, result.Property, string.Join('\n', lines));
        }

        if (sweep.Result.NeverTrue is [var name, ..])
            throw new ScenarioException(null, name, $"{name}: this was never true in the seeds {seeds}");
        if (sweep.Result.HasMessageFaults == false)
            UserTerminal.WriteLine($"Note: {SweepFigures.NoMessageFaults}");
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
        yield return $"seed {seed} {run.Verdict.ToString().ToLowerInvariant()}: {run.Violation}";
        if (run.Exception is { } exception)
            yield return exception;
        foreach (var line in details)
            yield return line;
        yield return $"To repeat it, call {nameof(Scenario.Run)}({seed}, {seed}). "
            + $"To print its trace, call {AsCall(["replay", file ?? $"{seed}", "--trace"])}.";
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
    private static string AsCall(string[] arguments)
    {
        var literals = arguments.Select(each => $"\"{each.Replace(@"\", @"\\").Replace("\"", "\\\"")}\"");
        return $"{nameof(Scenario.RunCommandLine)}([{string.Join(", ", literals)}])";
    }
}
