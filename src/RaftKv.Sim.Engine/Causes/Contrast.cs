using System.Text.RegularExpressions;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Causes;

/// <summary>Finds things that a failing run did after an event, but most passing futures did not.</summary>
internal static partial class Contrast
{
    private const int FuturesMost = 60;
    private const int PassingWanted = 15;
    private const double RareAtMost = 0.25;
    private const int LinesMost = 8;

    /// <summary>
    /// Returns trace lines of the failing run that are rare in passing futures, in the order of time.
    /// </summary>
    /// <param name="finder">Runs the futures.</param>
    /// <param name="fromEvent">The first event with new random choices.</param>
    public static IReadOnlyList<(TraceLine Line, double Share)> Of(CauseFinder finder, long fromEvent)
    {
        var end = finder.Failure.FailedAtTicks ?? long.MaxValue;
        var passing = Enumerable.Range(1, FuturesMost)
            .Select(future => finder.Run(fromEvent, future, trace: true))
            .Where(result => !finder.IsFailure(result)).Take(PassingWanted)
            .Select(result => After(result, fromEvent, end).Select(Feature).ToHashSet(StringComparer.Ordinal))
            .ToArray();
        if (passing.Length == 0)
            return [];
        return
        [
            .. After(finder.Failure, fromEvent, end)
                .Where(line => line.Kind is not (TraceKind.Disk or TraceKind.Switch))
                .Where(line => !finder.Failure.Vocabulary.IsRoutine(line))
                .DistinctBy(Feature)
                .Select(line => (line, passing.Count(features => features.Contains(Feature(line)))
                    / (double)passing.Length))
                .Where(rare => rare.Item2 <= RareAtMost).OrderBy(rare => rare.Item2).Take(LinesMost)
                .OrderBy(rare => rare.line.TimeTicks),
        ];
    }

    private static IEnumerable<TraceLine> After(SeedResult result, long fromEvent, long endTicks) =>
        // The failure is followed by repairs.
        result.Trace.TakeWhile(line => line.Kind != TraceKind.Failure)
            .Where(line => line.Event >= fromEvent && line.TimeTicks <= endTicks);

    /// <summary>Removes the numbers from a line, so that similar lines are equal. Names of hosts stay.</summary>
    private static string Feature(TraceLine line) => $"{line.Node} {line.Kind} {Number().Replace(line.Text, "#")}";

    [GeneratedRegex(@"(?<![a-z])[0-9a-f]*\d[0-9a-f.]*\b")]
    private static partial Regex Number();
}
