using System.Text.RegularExpressions;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Play;

/// <summary>Turns the lines of a trace about faults and clients into sentences and clients' frames.</summary>
internal sealed partial class TraceNarrator(Film film)
{
    private readonly List<TraceLine> _reads = [];
    private readonly Dictionary<string, TraceLine> _lastDeliveries = [];
    private readonly Dictionary<string, (string Text, long Ticks)> _calls = [];

    public List<Sentence> Sentences { get; } = [];

    public void Observe(TraceLine line)
    {
        var host = line.Node;
        if (line.Kind == TraceKind.Read)
            _reads.Add(line);
        if (line.Kind == TraceKind.Deliver && host is not null)
            _lastDeliveries[host] = line;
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
            TraceKind.Client => (Topic.Client, OfClient(line)),
            _ => (Topic.Fault, null),
        };
        if (text is not null)
            Say(line, topic, text);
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

        if (verb == "calls")
            _calls[id] = (what, line.TimeTicks);
        var (call, calledTicks) = _calls.GetValueOrDefault(id, (what, line.TimeTicks));
        if (verb == "done" && ByReadIndex().IsMatch(line.Text))
            ExplainRead(client, calledTicks);
        var answer = what == call ? "ok" : ValueRead(call, what) ?? what;
        // The user's client cancels a call at its deadline.
        var failure = what == $"{call}: The operation was canceled" ? $"{call}. No answer came in time" : what;
        var (outcome, sentence) = verb switch
        {
            "calls" => (null, $"{client} asks: {call}."),
            "done" => ($"answer: {answer}", $"{client} has its answer to {call}: {answer}."),
            "fails" => ("failed", $"{client} gives up, without any effect: {failure}."),
            _ => ("outcome unknown", $"{client} gives up, and will never know the outcome: {failure}."),
        };
        film.Clients.GetValueOrDefault(client)?.Add(new ClientFrame(new TimeSpan(line.TimeTicks), call, outcome));
        return sentence;
    }

    /// <summary>Servers also read for themselves, so only the last read before an answer gets a sentence.</summary>
    private void ExplainRead(string client, long calledTicks)
    {
        var answer = _lastDeliveries.GetValueOrDefault(client);
        var read = _reads.FindLast(each => each.Node == answer.Peer && each.TimeTicks <= answer.SentTicks);
        if (read.Node is not { } host || read.TimeTicks < calledTicks)
            return;
        Say(read, Topic.Client, read.Second == 1
            ? $"{host} may answer a read without asking the others: it believes that there is no newer leader."
            : $"A majority has confirmed the leader since a read reached {host}, so that read is safe.");
    }

    private void Say(TraceLine line, Topic topic, string text) =>
        Sentences.Add(new Sentence(new TimeSpan(line.TimeTicks), topic, text));

    /// <summary>The value in <c>read "1" from x</c>, if the call was <c>get x</c>; otherwise null.</summary>
    private static string? ValueRead(string call, string answer) =>
        call.Split(' ', 2) is ["get", var key] && answer.Split(' ', 2) is ["read", var rest]
        && rest.EndsWith($" from {key}", StringComparison.Ordinal)
            ? rest[..^$" from {key}".Length]
            : null;

    /// <summary>The names of hosts, such as n1, keep their small letter.</summary>
    private static string Capitalized(string text) =>
        text is [var first, var second, ..] && !char.IsDigit(second) ? char.ToUpperInvariant(first) + text[1..] : text;

    /// <summary>A line such as <c>done  c1.7 read "1" from x by ReadIndex, called at 1.2 s</c>.</summary>
    [GeneratedRegex(@"^(?<verb>\w+) +(?<call>[^\s:]+):? (?<what>.*?)( by ReadIndex)?(, called at [\d.]+ s)?\.?\z")]
    private static partial Regex Call();

    [GeneratedRegex(@" ReadIndex, called at [\d.]+ s\z")]
    private static partial Regex ByReadIndex();
}
