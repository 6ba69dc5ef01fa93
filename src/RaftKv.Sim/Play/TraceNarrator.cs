using System.Text.RegularExpressions;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Play;

/// <summary>Turns the lines of a trace about faults and clients into sentences and clients' frames.</summary>
internal sealed partial class TraceNarrator(Film film)
{
    private readonly HashSet<string> _openReads = [];
    private readonly Dictionary<string, string> _calls = [];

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
            TraceKind.Read when line.Second == 1 => (Topic.Client,
                $"{host} may answer a read without asking the others: it believes that there is no newer leader."),
            TraceKind.Read =>
                (Topic.Client,
                    $"A majority has confirmed the leader since a read reached {host}, so that read is safe."),
            TraceKind.Client => (Topic.Client, OfClient(line)),
            _ => (Topic.Fault, null),
        };
        return text is null ? null : new Sentence(new TimeSpan(line.TimeTicks), topic, text);
    }

    private string OfClient(TraceLine line)
    {
        var client = line.Node ?? "";
        var parts = Call().Match(line.Text);
        var id = parts.Groups["call"].Value;
        var what = parts.Groups["what"].Value;
        var verb = parts.Groups["verb"].Value;
        if (verb is not ("calls" or "done" or "fails" or "lost"))
            return $"{client}: {line.Text}.";
        if (verb == "calls" && line.Text.Contains("ReadIndex", StringComparison.Ordinal))
            _openReads.Add(id);
        else
            _openReads.Remove(id);

        if (verb == "calls")
            _calls[id] = what;
        var call = _calls.GetValueOrDefault(id, what);
        var answer = what == call ? "ok" : ValueRead().Replace(what, "$1");
        var (outcome, sentence) = verb switch
        {
            "calls" => (null, $"{client} asks: {call}."),
            "done" => ($"answer: {answer}", $"{client} has its answer to {call}: {answer}."),
            "fails" => ("failed", $"{client} gives up, without any effect: {what}."),
            _ => ("outcome unknown", $"{client} gives up, and will never know the outcome: {what}."),
        };
        film.Clients.GetValueOrDefault(client)?.Add(new ClientFrame(new TimeSpan(line.TimeTicks), call, outcome));
        return sentence;
    }

    /// <summary>The names of hosts, such as n1, keep their small letter.</summary>
    private static string Capitalized(string text) =>
        text is [var first, var second, ..] && !char.IsDigit(second) ? char.ToUpperInvariant(first) + text[1..] : text;

    /// <summary>A line such as <c>done  c1.7 read "1" from x by ReadIndex, called at 1.2 s</c>.</summary>
    [GeneratedRegex(@"^(?<verb>\w+) +(?<call>[^\s:]+):? (?<what>.*?)( by ReadIndex)?(, called at [\d.]+ s)?\.?\z")]
    private static partial Regex Call();

    [GeneratedRegex(@"^read ("".*""|nothing) from .*")]
    private static partial Regex ValueRead();
}
