using System.Diagnostics;
using System.Globalization;
using RaftKv.Sim.Causes;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Timelines;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Reports;

/// <summary>
/// Explains a failing seed on one page: the violated property, the smallest schedule that still violates it, its
/// picture, the event that decided, and the commands to go on with.
/// </summary>
internal static class FailureReport
{
    /// <summary>The time limit for the reduction in the reports that sweeps and tests write.</summary>
    public static readonly TimeSpan AutomaticReductionTime = TimeSpan.FromMinutes(1);

    /// <summary>Where the report of a seed goes.</summary>
    public static string PageOf(ulong seed) =>
        Path.Combine("failures", string.Create(CultureInfo.InvariantCulture, $"seed-{seed}.html"));

    /// <summary>Writes the page, and the schedule beside it as JSON.</summary>
    /// <param name="schedule">The schedule.</param>
    /// <param name="page">The path of the page.</param>
    /// <param name="escapes">The detector of this thread; null: none.</param>
    /// <param name="reductionTime">The time after which the reduction stops; null: it runs to its end.</param>
    /// <returns>False when the schedule violates nothing: then nothing is written.</returns>
    public static bool Write(
        Schedule schedule, string page, EscapeDetector? escapes = null, TimeSpan? reductionTime = null)
    {
        if (Minimizer.Of(schedule, escapes) is not { } minimizer)
            return false;
        var watch = Stopwatch.StartNew();
        minimizer.Run(mustStop: () => watch.Elapsed >= reductionTime);
        Write(minimizer, CauseFinder.Of(minimizer.Smallest, escapes)!, page);
        return true;
    }

    /// <summary>Writes the page of a schedule that is reduced already.</summary>
    public static void Write(Minimizer minimizer, CauseFinder finder, string page)
    {
        var failure = finder.Failure with { Trace = [.. finder.Failure.Trace.Where(finder.Failure.ConcernsFailure)] };
        var path = Path.ChangeExtension(page, ".json");
        var file = ScheduleFile.Of(minimizer.Smallest, finder.Failure, finder.Failure.Trace);
        file.Write(path);
        File.WriteAllText(page, TimelinePage.Of(Timeline.Of(failure) with
        {
            Sections =
            [
                new("What must hold", failure.Vocabulary.Explain(failure.Property ?? ""), []),
                new(
                    "What it takes",
                    file.Incidents is [] ? "The run fails without any fault."
                        : minimizer.WasStopped
                        ? "The run fails with these faults and operations, but it may not need all of them: the time "
                            + "for the reduction ran out. The first command under 'Go on' continues it."
                        : "The run fails with these faults and operations alone. Without any one of them, it passes.",
                    [.. file.Incidents!.Select(line => string.Create(
                        CultureInfo.InvariantCulture, $"{line.At,9:F4} s  {line.What}"))]),
                .. Operations(failure),
                new("The last events", "", [.. LastSteps.Of(failure.Trace, failure.Vocabulary)]),
                .. Logs(failure),
                .. Settings(minimizer),
                Likely(finder),
                new("Go on", "", [.. Commands(minimizer, ThisProgram.Quote(path))]),
            ],
        }));
    }

    /// <summary>If operations contradict each other: everything that clients did with these keys.</summary>
    private static IEnumerable<Timeline.Section> Operations(SeedResult failure)
    {
        if (failure.Contradiction is not [var wrong, ..])
            yield break;
        var key = $"{wrong.Input.Key}";
        yield return new($"What clients did with {key}", "", [
            .. failure.Trace
                .Where(line => line.Kind == TraceKind.Client && line.Text.Split(' ', ':', ',').Contains(key))
                .Select(line => Timeline.Describe(line, failure.Vocabulary)),
        ]);
    }

    private static IEnumerable<Timeline.Section> Logs(SeedResult failure) => failure.Logs.Count == 0
        ? []
        : [new("The logs at the end", "Each server as it was after its last complete turn.", failure.Logs)];

    private static IEnumerable<Timeline.Section> Settings(Minimizer minimizer)
    {
        if (minimizer.NeededSettings().ToArray() is { Length: > 0 } settings)
            yield return new(
                "Settings that the failure needs",
                "Each of these changes removes the failure." + (minimizer.NeedsExactTiming()
                    ? " But the failure also depends on exact timing, and some changes may only shift that." : ""),
                settings);
    }

    private static Timeline.Section Likely(CauseFinder finder)
    {
        var found = finder.Find();
        var text = "The curve shows how often the run still fails if all random choices after a moment are drawn "
            + "again. " + (found is null ? CauseText.NoDecidingEvent
                : "The marked event brought the servers into the situation in which they fail. The mistake itself may "
                + "be in what they did before or after it.");
        return new("When it became likely", text, found is null ? [] : [.. CauseText.Explain(finder, found)])
        {
            Picture = CauseCurve.Of(finder, found),
        };
    }

    private static IEnumerable<string> Commands(Minimizer minimizer, string path)
    {
        var original = minimizer.Original;
        var program = original.Scenario.Command;
        if (minimizer.WasStopped)
            yield return $"{program} minimize {path} -o {path}    # continue the reduction";
        yield return $"{program} replay {path} --trace    # this run";
        yield return $"{program} debug {path} --at 1    # stop in it and look around";
        // On the command line, a bare seed never stands for compiled programs.
        if (original.Scenario is not ProgramScenario && original == original.Scenario.ScheduleOf(original.Seed))
            yield return string.Create(
                CultureInfo.InvariantCulture, $"{program} replay {original.Seed} --trace    # the unchanged seed");
    }
}
