using System.Text.RegularExpressions;
using RaftKv.Sim.Causes;
using RaftKv.Sim.Timelines;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Reports;

/// <summary>The last events before a failure, without those that happen all the time.</summary>
internal static partial class LastSteps
{
    private const int LinesMost = 40;

    public static IEnumerable<string> Of(IEnumerable<TraceLine> trace)
    {
        var lines = trace.TakeWhile(line => line.Kind != TraceKind.Failure).ToArray();
        // Even a heartbeat matters if a server fails because of it. An earlier stop explains a crash, but the last one
        // only repeats the failure.
        var last = lines.Length == 0 ? 0 : lines[^1].TimeTicks;
        return lines
            .Where(line => !Routine.Contains(line)
                || (line.TimeTicks == last ? line.Kind == TraceKind.Deliver : SaysWhyServerStops(line)))
            .DistinctBy(line => (line.Node, line.Kind, Numbers().Replace(line.Text, "")))
            .TakeLast(LinesMost).Select(line => Timeline.Describe(line));
    }

    private static bool SaysWhyServerStops(in TraceLine line) =>
        line.Text.Contains(" stops: ", StringComparison.Ordinal);

    /// <summary>The numbers that differ when a message is sent again.</summary>
    [GeneratedRegex(@"#\d+ |, round \d+")]
    private static partial Regex Numbers();
}
