using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Minimizing;

/// <summary>Describes an incident with the trace lines that belong to it.</summary>
internal static class IncidentText
{
    private const int MaxParts = 4;

    public static string Of(PlannedIncident planned, IEnumerable<TraceLine> lines, Vocabulary vocabulary)
    {
        var parts = lines.Where(line => line.Kind is not (
                TraceKind.Node or TraceKind.State or TraceKind.Deliver or TraceKind.Connection or TraceKind.Failure))
            .Select(line => (Ms: (line.TimeTicks - planned.AtTicks) / TimeSpan.TicksPerMillisecond, Text: Words(line)))
            .Distinct().ToArray();
        if (parts.Length == 0)
            return vocabulary.DescribeSilent(planned.Incident);

        // Each pause counts from the part before it, as in a story.
        var told = new List<string>();
        var previousMs = 0L;
        foreach (var (ms, text) in parts.Take(MaxParts))
        {
            var pause = TimeSpan.FromMilliseconds(ms - previousMs);
            told.Add(pause == TimeSpan.Zero ? text : $"{Seconds.Duration(pause)} later {text}");
            previousMs = ms;
        }

        return string.Join("; ", told) + (parts.Length > MaxParts ? "; …" : "");
    }

    private static string Words(TraceLine line) => line.Kind switch
    {
        TraceKind.Client when line.Text.Split(' ', 3, StringSplitOptions.RemoveEmptyEntries)
            is [var verb, var name, var call] && RepeatedOperation.IsCallOfHistory(name) =>
            verb == "calls" ? $"calls {call}" : $"{verb}: {call}",
        TraceKind.Client when line.Text.Split(' ', 3) is ["calls", var name, var operation]
            && RepeatedOperation.IsNumber(name) => $"{line.Node}: {operation}",
        TraceKind.Client or TraceKind.Fault or TraceKind.Membership or TraceKind.CutOff or TraceKind.Partition =>
            line.Text,
        TraceKind.Pause => $"{line.Node} stands still",
        TraceKind.Resume => $"{line.Node} goes on",
        TraceKind.Lose => $"{line.Node}: lost {line.Text}",
        TraceKind.Start => $"{line.Node} starts",
        TraceKind.Crash => $"{line.Node}: {line.Text}",
        _ => $"{line.Node}: {line.Kind.ToString().ToLowerInvariant()} {line.Text}".TrimEnd(),
    };
}
