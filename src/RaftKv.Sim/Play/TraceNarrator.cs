using System.Text.RegularExpressions;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Play;

/// <summary>Turns the lines of a trace about faults and clients into sentences.</summary>
internal sealed partial class TraceNarrator
{
    private readonly HashSet<string> _openReads = [];

    /// <returns>Null if the line is about something else.</returns>
    public Sentence? SentenceOf(TraceLine line)
    {
        var host = line.Node;
        var (topic, text) = line.Kind switch
        {
            TraceKind.Crash when line.Second == 1 =>
                (Topic.Fault, $"{host} loses its power. Only what it has flushed to its disk is safe."),
            TraceKind.Crash => (Topic.Fault, $"{host} crashes. Its memory is gone, and its files stay."),
            TraceKind.Pause => (Topic.Fault, $"{host} stands still. Its messages wait, and its clock goes on."),
            TraceKind.Resume => (Topic.Fault, $"{host} goes on, and handles everything that has waited."),
            TraceKind.CutOff when line.Second == 0 => (Topic.Fault, $"{line.Text}. Nobody is told."),
            TraceKind.CutOff => (Topic.Fault, $"{line.Text}: its links work again."),
            TraceKind.Fault or TraceKind.Partition or TraceKind.Membership =>
                (Topic.Fault, $"{Capitalized(line.Text)}."),
            // Servers also read for themselves.
            TraceKind.Read when _openReads.Count == 0 => (Topic.Client, null),
            TraceKind.Read when line.Second == 1 => (Topic.Client, $"{host} may answer a read: a lease still holds."),
            TraceKind.Read =>
                (Topic.Client, $"{host} may answer a read: a majority has confirmed the leader since it arrived."),
            TraceKind.Client => (Topic.Client, OfClient(host, line.Text)),
            _ => (Topic.Fault, null),
        };
        return text is null ? null : new Sentence(new TimeSpan(line.TimeTicks), topic, text);
    }

    private string OfClient(string? client, string line)
    {
        var parts = Call().Match(line);
        var what = parts.Groups["what"].Value;
        var verb = parts.Groups["verb"].Value;
        if (verb == "calls" && line.Contains("ReadIndex", StringComparison.Ordinal))
            _openReads.Add(parts.Groups["call"].Value);
        else
            _openReads.Remove(parts.Groups["call"].Value);
        return verb switch
        {
            "calls" => $"{client} asks: {what}.",
            "done" => $"{client} has its answer: {what}.",
            "fails" => $"{client} gives up, without any effect: {what}.",
            "lost" => $"{client} gives up, and will never know the outcome: {what}.",
            _ => $"{client}: {line}.",
        };
    }

    /// <summary>The names of hosts, such as n1, keep their small letter.</summary>
    private static string Capitalized(string text) =>
        text is [var first, var second, ..] && !char.IsDigit(second) ? char.ToUpperInvariant(first) + text[1..] : text;

    /// <summary>A line such as <c>done  c1.7 read "1" from x by ReadIndex, called at 1.2 s</c>.</summary>
    [GeneratedRegex(@"^(?<verb>\w+) +(?<call>[^\s:]+):? (?<what>.*?)( by ReadIndex)?(, called at [\d.]+ s)?\.?\z")]
    private static partial Regex Call();
}
