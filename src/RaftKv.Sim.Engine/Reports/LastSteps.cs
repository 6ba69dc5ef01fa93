using RaftKv.Sim.Timelines;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Reports;

/// <summary>The last events before a failure, without those that happen all the time.</summary>
internal static class LastSteps
{
    private const int LinesMost = 40;

    public static IEnumerable<string> Of(IEnumerable<TraceLine> trace, Vocabulary vocabulary)
    {
        var lines = trace.TakeWhile(line => line.Kind != TraceKind.Failure).ToArray();
        // Even a heartbeat matters if a server fails because of it. An earlier stop explains a crash, but the last one
        // only repeats the failure.
        var last = lines.Length == 0 ? 0 : lines[^1].TimeTicks;
        return lines
            .Where(line => !vocabulary.IsRoutine(line)
                || (line.TimeTicks == last ? line.Kind == TraceKind.Deliver : vocabulary.SaysWhyServerStops(line)))
            .DistinctBy(line => (line.Node, line.Kind, vocabulary.WithoutCounters(line.Text)))
            .TakeLast(LinesMost).Select(line => Timeline.Describe(line, vocabulary));
    }
}
