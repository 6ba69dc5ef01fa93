using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace RaftKv.Sim.Timelines;

/// <summary>Draws the end of a run as a Mermaid sequence diagram. GitHub shows it as a picture in issues.</summary>
internal static partial class Mermaid
{
    /// <summary>A longer diagram is hard to read in an issue.</summary>
    private const int MaxLines = 60;

    private const int OutlineLines = 8;
    private const int MaxText = 160;

    public static string Of(Timeline timeline)
    {
        var vocabulary = timeline.Vocabulary;
        // Other names, such as "end" or "web-1", can be Mermaid syntax.
        string[] lanes = [.. timeline.Lanes.Select((name, lane) => PlainName().IsMatch(name) ? name : $"host_{lane}")];
        var messages =
            from message in timeline.Messages
            let text = vocabulary.InDiagram(message.Text)
            where text is not null
            select (At: message.Arrived, What: $"{lanes[message.From]}->>{lanes[message.To]}: {Text(text)}");
        var roles =
            from state in timeline.States.DistinctBy(state => (state.Lane, state.Role, state.Term))
            let text = vocabulary.InDiagram(state.Role, state.Term)
            where text is not null
            select (state.At, What: $"Note over {lanes[state.Lane]}: {Text(text)}");
        var entries = (
            from change in timeline.Logs
            from entry in change.Entries
            select (change.At, change.Lane, Entry: entry)).DistinctBy(first => first.Entry)
            .Select(first => (first.At, What: $"Note over {lanes[first.Lane]}: {Text(Adds(first.Entry))}"));
        var all = lanes.Length == 0 ? "" : $"{lanes[0]},{lanes[^1]}";
        var faults = timeline.Spans.SelectMany(span => new[]
        {
            (At: span.From, What: $"Note over {Place(span)}: {(span.Lane < 0 ? Text(span.Text) : span.What)}"),
            (At: span.To, What: $"Note over {Place(span)}: {(span.Lane < 0 ? $"the {span.What} ends" : "is back")}"),
        }.Take(span.To < timeline.End ? 2 : 1));
        var lines = messages.DistinctBy(message => message.What).Concat(roles).Concat(entries).Concat(faults)
            .OrderBy(line => line.At).ToArray();
        // Keep the earlier faults and roles, because they explain the rest.
        var earlier = lines.SkipLast(MaxLines).ToArray();
        var outline = earlier.Intersect(roles.Concat(faults)).TakeLast(OutlineLines).ToArray();
        var diagram = new StringBuilder("sequenceDiagram\n");
        foreach (var (lane, name) in lanes.Zip(timeline.Lanes))
            diagram.Append("    participant ").Append(lane == name ? lane : $"{lane} as {Text(name)}").Append('\n');
        foreach (var line in outline)
            diagram.Append(CultureInfo.InvariantCulture, $"    {line.What}\n");
        if (earlier.Length > outline.Length)
            NoteOverAll($"{earlier.Length - outline.Length} earlier lines are left out");
        foreach (var line in lines.TakeLast(MaxLines))
            diagram.Append(CultureInfo.InvariantCulture, $"    {line.What}\n");
        if (timeline.Violation is { } violation && lanes.Length > 0)
            NoteOverAll(Text(vocabulary.InDiagram(violation) ?? violation));
        return diagram.ToString();

        string Place(Timeline.Span span) => span.Lane < 0 ? all : lanes[span.Lane];

        void NoteOverAll(string text) => diagram.Append(CultureInfo.InvariantCulture, $"    Note over {all}: {text}\n");
    }

    private static string Adds(NodeLogEntry entry) => string.Create(
        CultureInfo.InvariantCulture,
        $"adds entry {entry.Index}{(entry.Term == 0 ? "" : $" of term {entry.Term}")}: {entry.Text}");

    /// <summary>Shortens a text, replaces the characters that are Mermaid syntax, and breaks it into lines.</summary>
    private static string Text(string text)
    {
        var plain = text.ReplaceLineEndings(" ").Replace(';', ',').Replace('#', ' ').Replace('<', '‹');
        if (plain.Length > MaxText)
            plain = plain[..(char.IsHighSurrogate(plain[MaxText - 1]) ? MaxText - 1 : MaxText)] + "…";
        return FullLine().Replace(plain, "$1<br/>");
    }

    [GeneratedRegex(@"^[A-Za-z]+[0-9]+\z")]
    private static partial Regex PlainName();

    /// <summary>Mermaid widens a diagram for its longest line, and then shrinks all text to fit the page.</summary>
    [GeneratedRegex(@"\G(?=.{49})(.{1,40}) ")]
    private static partial Regex FullLine();
}
