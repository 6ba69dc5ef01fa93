using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>Runs some seeds again to find code that is not deterministic, whose failures would not repeat.</summary>
internal static class RepeatedSeeds
{
    public const string Property = "determinism";

    public const string Advice = "Look for state that seeds share, such as a static field or a variable outside the "
        + "scenario, for real time, and for random numbers or GUIDs that do not come from platform.Entropy.";

    /// <summary>Whether a seed of a user's scenario runs again.</summary>
    public static bool Includes(ulong seed) => seed % 20 == 1;

    /// <summary>Runs a schedule again with its trace, which must not change the run. Reports rely on that.</summary>
    /// <param name="schedule">The schedule.</param>
    /// <param name="first">The result of its first run.</param>
    /// <param name="escapes">The detector of this thread.</param>
    /// <returns>The first result, or a failure if the runs differ.</returns>
    public static SeedResult Check(Schedule schedule, SeedResult first, EscapeDetector escapes)
    {
        var second = schedule.Run(TextWriter.Null, escapes);
        var hasSameEvents = second.TraceHash == first.TraceHash;
        if (hasSameEvents && !schedule.Scenario.ComparesTraces)
            return first;

        // The hash has the times and the order of events, but only a trace has the content of messages.
        var third = schedule.Run(TextWriter.Null, escapes);
        using var difference = new StringWriter { NewLine = "\n" };
        if (TraceDifference.Print(LinesOf(second), LinesOf(third), difference))
            return Failure($"the seed runs differently each time. {Advice}\n{difference}".TrimEnd());
        return hasSameEvents
            ? first
            : Failure($"the seed runs differently with a trace: {second.Violation ?? "it passes"}. Does a ToString or "
                + $"a Describe change something? {Advice}");

        SeedResult Failure(string details) =>
            first with { Verdict = SeedVerdict.Failed, Property = Property, Violation = $"{Property}: {details}" };
    }

    private static IEnumerable<string> LinesOf(SeedResult result) => result.Trace.Select(line => $"{line}");
}
