using System.Globalization;
using System.Text;

namespace RaftKv.Sim.Timelines;

/// <summary>Draws the end of a run as a Mermaid sequence diagram. GitHub shows it as a picture in issues.</summary>
internal static class Mermaid
{
    /// <summary>A longer diagram is hard to read in an issue.</summary>
    private const int MaxLines = 60;

    private const int MaxText = 90;

    public static string Of(Timeline timeline, int maxLines = MaxLines)
    {
        var (lanes, vocabulary) = (timeline.Lanes, timeline.Vocabulary);
        var messages =
            from message in timeline.Messages
            let text = vocabulary.InDiagram(message.Text)
            where message.From >= 0 && text is not null
            select (At: message.Arrived, What: $"{lanes[message.From]}->>{lanes[message.To]}: {Text(text)}");
        var roles =
            from state in timeline.States.DistinctBy(state => (state.Lane, state.Role, state.Term))
            let text = vocabulary.InDiagram(state.Role, state.Term)
            where text is not null
            select (state.At, What: $"Note over {lanes[state.Lane]}: {Text(text)}");
        var lines = messages.DistinctBy(message => message.What)
            .Concat(roles)
            .Concat(timeline.Spans.Where(span => span.Lane >= 0)
                .Select(span => (At: span.From, What: $"Note over {timeline.Lanes[span.Lane]}: {span.What}")))
            .OrderBy(line => line.At).ToArray();
        var diagram = new StringBuilder("sequenceDiagram\n");
        foreach (var lane in timeline.Lanes)
            diagram.Append(CultureInfo.InvariantCulture, $"    participant {lane}\n");
        if (lines.Length > maxLines)
            NoteOverAll($"{lines.Length - maxLines} earlier lines are left out");
        foreach (var line in lines.TakeLast(maxLines))
            diagram.Append(CultureInfo.InvariantCulture, $"    {line.What}\n");
        if (timeline.Violation is { } violation)
            NoteOverAll(Text(vocabulary.InDiagram(violation) ?? violation));
        return diagram.ToString();

        void NoteOverAll(string text) => diagram.Append(
            CultureInfo.InvariantCulture, $"    Note over {timeline.Lanes[0]},{timeline.Lanes[^1]}: {text}\n");
    }

    /// <summary>Shortens a text, and replaces the characters that are Mermaid syntax.</summary>
    private static string Text(string text)
    {
        var plain = text.ReplaceLineEndings(" ").Replace(';', ',').Replace('#', ' ');
        return plain.Length <= MaxText ? plain : plain[..MaxText] + "…";
    }
}
