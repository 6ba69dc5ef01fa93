using System.Globalization;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Timelines;

/// <summary>
/// The content of the picture of a run: a lane for each host, the events on it, and the messages between lanes. All
/// times are in microseconds since the start.
/// </summary>
internal sealed partial record Timeline
{
    private const int StackLinesMost = 100;

    public required string Title { get; init; }
    public string? Violation { get; init; }

    /// <summary>Alone, a property's name such as "no order is lost" would read as good news.</summary>
    internal string Headline => Violation is null ? "Every property held." : $"Violated: {Violation}";

    /// <summary>The index of the log entry that the violation names; null if it names none.</summary>
    public long? NamedEntry => Entry().Match(Violation ?? "") is { Success: true } match
        ? long.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture)
        : null;

    /// <summary>The time of the violation, or the end of the run.</summary>
    public required long End { get; init; }

    public required IReadOnlyList<string> Lanes { get; init; }

    /// <summary>The kinds of messages between servers.</summary>
    public IReadOnlyList<MessageKindName> Legend => Vocabulary.MessageKinds;

    public required IReadOnlyList<Message> Messages { get; init; }

    /// <summary>The messages that were lost, and those in flight at the failure.</summary>
    public required IReadOnlyList<Message> Undelivered { get; init; }

    /// <summary>
    /// The times of the incidents, of the cause and of the failure. The page draws each message that leaves or arrives
    /// then, even a heartbeat.
    /// </summary>
    public required IReadOnlyList<long> DecisiveTimes { get; init; }

    public required IReadOnlyList<State> States { get; init; }
    public required IReadOnlyList<Span> Spans { get; init; }
    public required IReadOnlyList<Operation> Operations { get; init; }
    public required IReadOnlyList<Note> Notes { get; init; }

    /// <summary>The flushes and other events of the disks.</summary>
    public required IReadOnlyList<Note> Flushes { get; init; }

    /// <summary>The changes of the logs in <see cref="States"/>.</summary>
    public IEnumerable<LogChange> Logs => TimelineLogs.Of(States);

    /// <summary>The page opens with the time from here to the end; null: with the last moments only.</summary>
    public long? OpensAt { get; init; }

    /// <summary>Before this time, the picture has only an outline: roles, faults and operations.</summary>
    public long DetailsFrom { get; init; }

    /// <summary>The text around the picture.</summary>
    [JsonIgnore]
    public IReadOnlyList<Section> Sections { get; init; } = [];

    /// <summary>Interprets the texts.</summary>
    [JsonIgnore]
    public Vocabulary Vocabulary { get; init; } = Vocabulary.General;

    /// <summary>Creates a timeline from the trace of a run.</summary>
    /// <param name="result">The result of the run.</param>
    /// <param name="plan">The incidents of a reduced run. The page opens at the first of them.</param>
    public static Timeline Of(SeedResult result, IReadOnlyList<PlannedIncident>? plan = null)
    {
        // Leave out the repairs that follow the failure.
        var lines = result.Trace.TakeWhile(line => line.Kind != TraceKind.Failure).ToArray();
        string[] hosts = [.. lines.Concat(result.InFlight).SelectMany(line => (string?[])[line.Node, line.Peer])
            .OfType<string>().Distinct()
            .OrderBy(name => result.Servers.Contains(name) ? 0 : 1).ThenBy(name => name.Length)
            .ThenBy(name => name, StringComparer.Ordinal)];
        var end = Micros(Math.Max(result.FailedAtTicks ?? 0, lines.LastOrDefault().TimeTicks));
        var violation = result.Violation?.Split('\n');
        return new Timeline
        {
            Title = $"Seed {result.Seed}",
            Violation = violation?[0],
            End = end,
            Lanes = hosts,
            Vocabulary = result.Vocabulary,
            OpensAt = result.WaitStartTicks is { } waitStart ? Micros(waitStart)
                : plan is null ? null
                : Math.Min(end, Micros(plan.Min(each => (long?)each.AtTicks) ?? 0)),
            Sections = [.. Explanations(result, details: violation?[1..] ?? [])],
            Messages = [.. Delivered(lines, hosts, result)],
            Undelivered =
            [
                .. lines.Where(line => line.Kind == TraceKind.Lose).Select(line => new Message(
                    Lane(hosts, line), Array.IndexOf(hosts, line.Peer), Micros(line.SentTicks), Micros(line.TimeTicks),
                    Message.Lost, Content(line, result.Vocabulary))),
                .. result.InFlight.Select(line => new Message(
                    Array.IndexOf(hosts, line.Peer), Lane(hosts, line), Micros(line.SentTicks), end,
                    Message.Underway, Content(line, result.Vocabulary))),
            ],
            DecisiveTimes = [.. plan?.Select(each => Micros(each.AtTicks)) ?? [], end],
            States =
            [
                .. result.States.Where(change => Micros(change.TimeTicks) <= end && hosts.Contains(change.Node))
                    .Select(change => new State(
                        Array.IndexOf(hosts, change.Node), Micros(change.TimeTicks), change.State.Role,
                        change.State.Term, change.State.Commit, $"{change.State}", change.State.Log)),
            ],
            Spans = [.. TimelineSpans.Of(lines, hosts, end)],
            Operations = [.. TimelineOperations.Of(lines, hosts, end, result.Contradiction)],
            Notes =
            [
                .. lines.Where(line => line.Kind is TraceKind.Fault or TraceKind.Membership or TraceKind.Clock
                        or TraceKind.Node or TraceKind.Output or TraceKind.Exit or TraceKind.Sql or TraceKind.Exception)
                    .Select(NoteOf),
            ],
            Flushes = [.. lines.Where(line => line.Kind == TraceKind.Disk).Select(NoteOf)],
        };

        Note NoteOf(TraceLine line) => new(
            Lane(hosts, line), Micros(line.TimeTicks), Words(line, result.Vocabulary),
            line.Kind is TraceKind.Fault or TraceKind.Clock ? Note.Fault : "note");
    }

    /// <summary>Describes an event in the words of the list below the picture.</summary>
    internal static string Describe(in TraceLine line, Vocabulary vocabulary) => string.Create(
        CultureInfo.InvariantCulture, $"{Micros(line.TimeTicks) / 1e6,10:F6} s  {Words(line, vocabulary)}");

    private static IEnumerable<Section> Explanations(SeedResult result, string[] details)
    {
        if (details.Length > 0)
            yield return new("Details", "", details) { IsAboveEvents = true };
        if (result.Exception is not { } exception)
            yield break;
        var title = result.IsExceptionEarlier ? "The last exception in a request" : "The exception";
        var stack = exception.ReplaceLineEndings("\n").Split('\n').Take(StackLinesMost);
        yield return new(title, "", [.. stack]) { IsAboveEvents = true };
    }

    private static string Words(in TraceLine line, Vocabulary vocabulary)
    {
        if (line.Kind == TraceKind.Deliver)
            return $"{line.Peer} → {line.Node}  {Content(line, vocabulary)}";

        // These texts begin with the name of the server.
        if (line.Node is null || line.Text.StartsWith($"{line.Node} ", StringComparison.Ordinal))
            return line.Text;
        return line.Kind is TraceKind.State or TraceKind.Client or TraceKind.Crash
            ? $"{line.Node}  {line.Text}"
            : $"{line.Node}  {line.Kind.ToString().ToLowerInvariant()}: {line.Text}";
    }

    internal static long Micros(long ticks) => ticks / TimeSpan.TicksPerMicrosecond;

    private static int Lane(string[] hosts, in TraceLine line) => Array.IndexOf(hosts, line.Node);

    /// <summary>Returns the text of a message. It leaves out the peer and the size, which begin the line.</summary>
    private static string Content(in TraceLine line, Vocabulary vocabulary) =>
        vocabulary.WithoutAddress(Size().Replace(line.Text.Split(", ", 2)[^1], ""));

    private static IEnumerable<Message> Delivered(TraceLine[] lines, string[] hosts, SeedResult result)
    {
        var vocabulary = result.Vocabulary;
        // A run without faults names no servers. Then they are the hosts that describe their state.
        HashSet<string?> servers =
            [.. result.Servers.Count > 0 ? result.Servers : result.States.Select(change => change.Node)];
        var seen = new HashSet<(string?, string?, string)>();
        foreach (var line in lines.Where(line => line.Kind == TraceKind.Deliver))
        {
            var (sender, text) = (line.Peer, Content(line, vocabulary));
            var isBetweenServers = servers.Contains(sender) && servers.Contains(line.Node);
            var isBeat = line.IsHeartbeat || (vocabulary.IsHeartbeatIfRepeated(text)
                && !seen.Add((sender, line.Node, vocabulary.WithoutCounters(text))));
            yield return new Message(
                Array.IndexOf(hosts, sender), Lane(hosts, line), Micros(line.SentTicks), Micros(line.TimeTicks),
                !isBetweenServers ? "client" : isBeat ? Message.Heartbeat : vocabulary.KindOf(text), text);
        }
    }

    /// <summary>The size of a message, unless nothing else describes it.</summary>
    [GeneratedRegex(@"^\d+ bytes (?=.)")]
    private static partial Regex Size();

    [GeneratedRegex(@"\bentry ([0-9]{1,18})\b")]
    private static partial Regex Entry();

    /// <summary>A heading, a sentence and some lines.</summary>
    internal sealed record Section(string Title, string Text, IReadOnlyList<string> Lines)
    {
        /// <summary>An SVG element between the sentence and the lines.</summary>
        public string Picture { get; init; } = "";

        /// <summary>Whether the section comes between the picture of the run and the list of its events.</summary>
        public bool IsAboveEvents { get; init; }
    }

    /// <summary>A message, until it arrives or is lost. The page draws each kind in its own colour.</summary>
    internal sealed record Message(int From, int To, long Sent, long Arrived, string Kind, string Text)
    {
        public const string Heartbeat = "beat";
        public const string Lost = "lost";
        public const string Underway = "underway";
    }

    /// <summary>A change of a node's <see cref="NodeState"/>.</summary>
    internal sealed record State(
        int Lane, long At, string Role, long Term, long Commit, string Text,
        [property: JsonIgnore] IReadOnlyList<NodeLogEntry> Log);

    /// <summary>A change of a log. It is shown from First to Last, and Entries are the new ones.</summary>
    internal sealed record LogChange(int Lane, long At, long First, long Last, IReadOnlyList<NodeLogEntry> Entries);

    /// <summary>A period during which a host, or the network (lane -1), had a fault.</summary>
    internal sealed record Span(int Lane, long From, long To, string What, string Text);

    /// <summary>An operation of a client.</summary>
    internal sealed record Operation(int Lane, long From, long To, string Text, string Outcome, bool IsWrong);

    /// <summary>An event without a duration. The page draws each kind with its own mark.</summary>
    internal sealed record Note(int Lane, long At, string Text, string Kind)
    {
        public const string Fault = "fault";
    }
}
