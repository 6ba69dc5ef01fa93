using System.Globalization;
using RaftKv.Sim.Reports;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary>The sweep of <see cref="Scenario.Run"/>, which throws what the command would print.</summary>
internal static class UnitTestSweep
{
    private const int MostIncidents = 12;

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
        var seed = result.Seed;
        yield return $"seed {seed} {result.Verdict.ToString().ToLowerInvariant()}: {result.Violation}";
        if (result.Exception is { } exception)
            yield return exception;
        // A stuck event would hang again, and a run that does not repeat cannot be reduced.
        if (result is { Verdict: SeedVerdict.Failed, StuckAt: null, Property: not (null or RepeatedSeeds.Property) })
        {
            foreach (var line in Report(schedule, result))
                yield return line;
        }

        yield return $"To repeat it, call {nameof(Scenario.Run)}({seed}, {seed}). "
            + $"To print its trace, call {AsCall(["replay", $"{seed}", "--trace"])}.";
    }

    private static List<string> Report(Schedule schedule, SeedResult result)
    {
        // Several tests may fail at the same seed.
        var name = Path.ChangeExtension(FailureReport.PageOf(schedule), $".{(uint)result.TraceHash:x8}.html");
        var page = Path.GetFullPath(name);
        try
        {
            using var escapes = new EscapeDetector();
            if (!FailureReport.Write(schedule, page, escapes, _reportTime, command: AsCall))
                return [$"The seed passes when it runs again. {RepeatedSeeds.Advice}"];
            var incidents = ScheduleFile.Read(Path.ChangeExtension(page, ".json"), schedule.Scenario).Incidents!;
            return [.. Describe(incidents), $"The report is {page}"];
        }
        catch (Exception problem)
        {
            // The verdict matters more than its explanation.
            return [$"The report could not be written: {problem.Message}"];
        }
    }

    private static IEnumerable<string> Describe(IReadOnlyList<ScheduleFile.Line> incidents)
    {
        yield return incidents.Count == 0
            ? "It also fails without any fault or repeated operation."
            : "A reduced run fails with these faults and operations:";
        if (incidents.Count > MostIncidents)
            yield return $"  {incidents.Count - MostIncidents} earlier ones, and then";
        foreach (var incident in incidents.TakeLast(MostIncidents))
            yield return string.Create(CultureInfo.InvariantCulture, $"{incident.At,9:F4} s  {incident.What}");
    }

    /// <summary>A test has no command line, so it gets each command as C#.</summary>
    private static string AsCall(string[] arguments)
    {
        var literals = arguments.Select(each => $"\"{each.Replace(@"\", @"\\").Replace("\"", "\\\"")}\"");
        return $"{nameof(Scenario.RunCommandLine)}([{string.Join(", ", literals)}])";
    }
}
