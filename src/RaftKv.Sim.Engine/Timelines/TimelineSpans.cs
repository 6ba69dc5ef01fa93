using RaftKv.Sim.World;

namespace RaftKv.Sim.Timelines;

/// <summary>Finds the periods in which hosts were down, paused or cut off, and those of partitions.</summary>
internal static class TimelineSpans
{
    public static IEnumerable<Timeline.Span> Of(IReadOnlyList<TraceLine> lines, string[] hosts, long end)
    {
        var open = new Dictionary<(int Lane, string What), (long From, string Text)>();
        foreach (var line in lines)
        {
            var (lane, what, begins) = Change(line, hosts);
            if (what is null)
                continue;
            var at = Timeline.Micros(line.TimeTicks);
            // A lasting partition may take several links down, each with a line of its own.
            if (begins && what == "partition" && open.TryGetValue((lane, what), out var begun) && begun.From == at)
            {
                open[(lane, what)] = (at, $"{begun.Text}; {line.Text}");
                continue;
            }

            foreach (var ended in open.Keys.Where(key => Ends(line, lane, what, key)).ToList())
            {
                open.Remove(ended, out var before);
                yield return new Timeline.Span(ended.Lane, before.From, at, ended.What, before.Text);
            }

            if (begins)
                open.Add((lane, what), (at, line.Text));
        }

        foreach (var ((lane, what), (from, text)) in open)
            yield return new Timeline.Span(lane, from, end, what, text);
    }

    /// <summary>Whether a line ends an open span. A second span of the same kind replaces the first.</summary>
    private static bool Ends(TraceLine line, int lane, string what, (int Lane, string What) span) => line switch
    {
        { Kind: TraceKind.Partition, First: 0 } => span.What is "partition" or "cut off",
        { Kind: TraceKind.Crash } => span.Lane == lane && span.What is "down" or "paused",
        _ => span == (lane, what),
    };

    private static (int Lane, string? What, bool Begins) Change(in TraceLine line, string[] hosts)
    {
        var lane = Array.IndexOf(hosts, line.Node);
        return line.Kind switch
        {
            TraceKind.Crash => (lane, "down", true),
            TraceKind.Start => (lane, "down", false),
            TraceKind.Pause => (lane, "paused", true),
            TraceKind.Resume => (lane, "paused", false),
            // Servers come first among the hosts, and the text begins with the name.
            TraceKind.CutOff => (Array.IndexOf(hosts, line.Text.Split(' ')[0]), "cut off", line.Second == 0),
            TraceKind.Partition => (-1, "partition", line.First > 0),
            _ => (-1, null, false),
        };
    }
}
