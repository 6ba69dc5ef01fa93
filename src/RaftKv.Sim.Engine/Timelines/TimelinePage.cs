using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using RaftKv.Linearizability.Pages;

namespace RaftKv.Sim.Timelines;

/// <summary>Creates an HTML page that shows a timeline. It opens at the failure and needs no other files.</summary>
internal static partial class TimelinePage
{
    private const int BytesMost = 1_000_000;
    private const int SectionLinesMost = 300;

    /// <summary>How many states, faults, operations and decisive messages stay from the part without details.</summary>
    private const int OutlineMost = 400;

    private static readonly string[] _scripts =
        ["page-shared.js", "page-data.js", "page-picture.js", "page-logs.js", "page.js"];

    private static readonly JsonSerializerOptions _json = new() { PropertyNamingPolicy = JsonNamingPolicy.CamelCase };

    /// <summary>Returns the page. If it would exceed a megabyte, it has details only of the end of the run.</summary>
    public static string Of(Timeline timeline)
    {
        var page = Html(timeline);
        for (var shown = timeline.End; shown > 0 && Encoding.UTF8.GetByteCount(page) > BytesMost;)
        {
            shown = shown * 2 / 3;
            page = Html(Later(timeline, timeline.End - shown));
        }

        return page;
    }

    private static string Html(Timeline timeline) => Placeholder().Replace(
        Resource("page.html"),
        placeholder => placeholder.Value switch
        {
            "{title}" => PageText.Attribute(timeline.Title),
            "{violation}" => PageText.Content(timeline.Headline),
            "{above}" => string.Concat(timeline.Sections.Where(each => each.IsAboveEvents).Select(Html)),
            "{below}" => string.Concat(timeline.Sections.Where(each => !each.IsAboveEvents).Select(Html)),
            "{style}" => Resource("page.css"),
            "{script}" => string.Join('\n', _scripts.Select(Resource)),
            // The serializer escapes < and >, so the data cannot end its element.
            _ => JsonSerializer.Serialize(timeline, _json),
        });

    private static string Html(Timeline.Section section)
    {
        var lines = string.Join('\n', section.Lines.TakeLast(SectionLinesMost).Select(Html));
        if (section.Lines.Count > SectionLinesMost)
            lines = $"{section.Lines.Count - SectionLinesMost} earlier lines are left out\n{lines}";
        return $"<h2>{Html(section.Title)}</h2>\n"
            + (section.Text.Length == 0 ? "" : $"<p>{Html(section.Text)}</p>\n")
            + section.Picture
            + (lines.Length == 0 ? "" : $"<pre>{lines}</pre>\n");
    }

    private static string Html(string text) =>
        string.Join('\n', text.Replace("\r\n", "\n", StringComparison.Ordinal).Split('\n').Select(PageText.Content));

    /// <summary>Removes the details before a time. An outline stays, so the first incident is still visible.</summary>
    private static Timeline Later(Timeline all, long from)
    {
        var earlier = all.States.Where(state => state.At < from).ToArray();
        var decisive = all.DecisiveTimes.ToHashSet();
        return all with
        {
            Title = string.Create(CultureInfo.InvariantCulture, $"{all.Title}, with details from {from / 1e6:F3} s on"),
            DetailsFrom = from,
            Messages = WithOutline(all.Messages, message => message.Arrived >= from, IsDecisive),
            Undelivered = WithOutline(all.Undelivered, message => message.Arrived >= from, IsDecisive),
            States =
            [
                .. RoleChanges(earlier).TakeLast(OutlineMost).Select(state => state with { Commit = 0, Log = [] }),
                // The last earlier state of each server still holds.
                .. earlier.GroupBy(state => state.Lane).Select(lane => lane.Last()).OrderBy(state => state.At),
                .. all.States.Where(state => state.At >= from),
            ],
            Spans = WithOutline(all.Spans, span => span.To >= from, _ => true),
            Operations = WithOutline(all.Operations, each => each.To >= from || each.IsWrong, _ => true),
            Notes = WithOutline(all.Notes, note => note.At >= from, note => note.Kind == Timeline.Note.Fault),
            Flushes = [.. all.Flushes.Where(flush => flush.At >= from)],
        };

        bool IsDecisive(Timeline.Message each) => decisive.Contains(each.Sent) || decisive.Contains(each.Arrived);

        static T[] WithOutline<T>(IReadOnlyList<T> items, Func<T, bool> isDetail, Func<T, bool> isOutline) =>
            [.. items.Where(item => !isDetail(item) && isOutline(item)).Take(OutlineMost), .. items.Where(isDetail)];
    }

    private static IEnumerable<Timeline.State> RoleChanges(IEnumerable<Timeline.State> states)
    {
        var roles = new Dictionary<int, (string, long)>();
        foreach (var state in states.Where(state => roles.GetValueOrDefault(state.Lane) != (state.Role, state.Term)))
        {
            roles[state.Lane] = (state.Role, state.Term);
            yield return state;
        }
    }

    /// <summary>Reads one of the page's files.</summary>
    internal static string Resource(string name)
    {
        using var stream = typeof(TimelinePage).Assembly.GetManifestResourceStream($"RaftKv.Sim.Timelines.{name}")!;
        using var reader = new StreamReader(stream);
        return reader.ReadToEnd();
    }

    [GeneratedRegex("{(title|violation|above|below|style|script|data)}")]
    private static partial Regex Placeholder();
}
