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
            // A second partition replaces the first.
            if (open.Remove((lane, what), out var before))
                yield return new Timeline.Span(lane, before.From, at, what, before.Text);
            if (begins)
                open.Add((lane, what), (at, line.Text));
        }

        foreach (var ((lane, what), (from, text)) in open)
            yield return new Timeline.Span(lane, from, end, what, text);
    }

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
