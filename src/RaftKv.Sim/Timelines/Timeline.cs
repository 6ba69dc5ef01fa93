using System.Globalization;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using RaftKv.Consensus;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Timelines;

/// <summary>
/// The content of the picture of a run: a lane for each host, the events on it, and the messages between lanes. All
/// times are in microseconds since the start.
/// </summary>
internal sealed partial record Timeline
{
    public required string Title { get; init; }
    public string? Violation { get; init; }

    /// <summary>The time of the violation, or the end of the run.</summary>
    public required long End { get; init; }

    public required IReadOnlyList<string> Lanes { get; init; }
    public required IReadOnlyList<Message> Messages { get; init; }
    public required IReadOnlyList<State> States { get; init; }
    public required IReadOnlyList<Span> Spans { get; init; }
    public required IReadOnlyList<Operation> Operations { get; init; }
    public required IReadOnlyList<Note> Notes { get; init; }

    /// <summary>The flushes and other events of the disks.</summary>
    public required IReadOnlyList<Note> Flushes { get; init; }

    /// <summary>The text around the picture. The first section is above it.</summary>
    [JsonIgnore]
    public IReadOnlyList<Section> Sections { get; init; } = [];

    /// <summary>Creates a timeline from the trace of a run.</summary>
    public static Timeline Of(SeedResult result)
    {
        // Leave out the repairs that follow the failure.
        var lines = result.Trace.TakeWhile(line => line.Kind != TraceKind.Failure).ToArray();
        string[] hosts = [.. lines.Select(line => line.Node).OfType<string>().Distinct()
            .OrderBy(name => name[0] == 'n' ? 0 : 1).ThenBy(name => name.Length)
            .ThenBy(name => name, StringComparer.Ordinal)];
        var end = lines.Length == 0 ? 0 : Micros(lines[^1].TimeTicks);
        return new Timeline
        {
            Title = $"Seed {result.Seed}",
            Violation = result.Violation,
            End = end,
            Lanes = hosts,
            Messages = [.. lines.Where(line => line.Kind == TraceKind.Deliver).Select(line => Delivered(line, hosts))],
            States = [.. lines.Where(line => line.Kind == TraceKind.State).Select(line => new State(
                Lane(hosts, line), Micros(line.TimeTicks), ((Role)(line.First >> 56)).ToString(),
                line.First & ((1L << 56) - 1), line.Second, line.Text))],
            Spans = [.. TimelineSpans.Of(lines, hosts, end)],
            Operations = [.. TimelineOperations.Of(lines, hosts, end, result.Contradiction)],
            Notes =
            [
                .. lines.Where(line => line.Kind is TraceKind.Fault or TraceKind.Membership or TraceKind.Clock
                        or TraceKind.Lose or TraceKind.Node or TraceKind.Output or TraceKind.Exit)
                    .Select(NoteOf),
            ],
            Flushes = [.. lines.Where(line => line.Kind == TraceKind.Disk).Select(NoteOf)],
        };

        Note NoteOf(TraceLine line) => new(Lane(hosts, line), Micros(line.TimeTicks), Words(line));
    }

    /// <summary>Describes an event in the words of the list below the picture.</summary>
    internal static string Describe(in TraceLine line) => string.Create(
        CultureInfo.InvariantCulture, $"{Micros(line.TimeTicks) / 1e6,10:F6} s  {Words(line)}");

    private static string Words(in TraceLine line)
    {
        if (line.Kind == TraceKind.Deliver)
        {
            var (sender, text) = Content(line);
            return $"{sender} → {line.Node}  {text}";
        }

        // These texts begin with the name of the server.
        if (line.Node is null || line.Text.StartsWith($"{line.Node} ", StringComparison.Ordinal))
            return line.Text;
        return line.Kind is TraceKind.State or TraceKind.Client or TraceKind.Crash
            ? $"{line.Node}  {line.Text}"
            : $"{line.Node}  {line.Kind.ToString().ToLowerInvariant()}: {line.Text}";
    }

    internal static long Micros(long ticks) => ticks / TimeSpan.TicksPerMicrosecond;

    private static int Lane(string[] hosts, in TraceLine line) => Array.IndexOf(hosts, line.Node);

    /// <remarks>The text begins with "from HOST, 42 bytes", and for a server's message with "FROM->TO".</remarks>
    private static (string Sender, string Text) Content(in TraceLine line)
    {
        var comma = line.Text.IndexOf(", ", StringComparison.Ordinal);
        return (line.Text["from ".Length..comma], Address().Replace(line.Text[(comma + 2)..], ""));
    }

    private static Message Delivered(in TraceLine line, string[] hosts)
    {
        var (sender, text) = Content(line);
        var isBetweenServers = sender[0] == 'n' && line.Node![0] == 'n';
        return new Message(
            Array.IndexOf(hosts, sender), Lane(hosts, line), Micros(line.SentTicks), Micros(line.TimeTicks),
            isBetweenServers ? KindOf(text) : "client", text);
    }

    /// <summary>Returns the kind of a message between servers: the name of its colour in page.css.</summary>
    internal static string KindOf(string message)
    {
        return Has("heartbeat") ? "beat"
            : Has(" vote") || Has("stand for election") ? "vote"
            : Has("append entr") || Has("has entries") || Has("refuses: ") ? "append"
            : Has("snapshot") ? "snapshot"
            : "beat";

        bool Has(string words) => message.Contains(words, StringComparison.Ordinal);
    }

    [GeneratedRegex(@"^\d+ bytes |\bn\d+->n\d+ ")]
    private static partial Regex Address();

    /// <summary>A heading, a sentence and some lines.</summary>
    internal sealed record Section(string Title, string Text, IReadOnlyList<string> Lines)
    {
        /// <summary>An SVG element between the sentence and the lines.</summary>
        public string Picture { get; init; } = "";
    }

    /// <summary>A message that arrived. The page draws each kind in its own colour.</summary>
    internal sealed record Message(int From, int To, long Sent, long Arrived, string Kind, string Text);

    /// <summary>A change of a server's role, term or commit index.</summary>
    internal sealed record State(int Lane, long At, string Role, long Term, long Commit, string Text);

    /// <summary>A period during which a host, or the network (lane -1), had a fault.</summary>
    internal sealed record Span(int Lane, long From, long To, string What, string Text);

    /// <summary>An operation of a client.</summary>
    internal sealed record Operation(int Lane, long From, long To, string Text, string Outcome, bool IsWrong);

    /// <summary>An event without a duration.</summary>
    internal sealed record Note(int Lane, long At, string Text);
}
