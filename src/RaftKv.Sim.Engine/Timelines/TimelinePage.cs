using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace RaftKv.Sim.Timelines;

/// <summary>Creates an HTML page that shows a timeline. It opens at the failure and needs no other files.</summary>
internal static partial class TimelinePage
{
    private const int BytesMost = 1_000_000;
    private const int SectionLinesMost = 300;

    /// <summary>The number of sections above the picture.</summary>
    private const int AbovePicture = 2;

    private static readonly JsonSerializerOptions _json = new() { PropertyNamingPolicy = JsonNamingPolicy.CamelCase };

    /// <summary>Returns the page. If it would exceed a megabyte, it shows only the end of the run.</summary>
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
            "{title}" => WebUtility.HtmlEncode(timeline.Title),
            "{violation}" => WebUtility.HtmlEncode(timeline.Violation ?? "Every property held."),
            "{above}" => string.Concat(timeline.Sections.Take(AbovePicture).Select(Html)),
            "{below}" => string.Concat(timeline.Sections.Skip(AbovePicture).Select(Html)),
            "{style}" => Resource("page.css"),
            "{script}" => Resource("page.js"),
            // The serializer escapes < and >, so the data cannot end its element.
            _ => JsonSerializer.Serialize(timeline, _json),
        });

    private static string Html(Timeline.Section section)
    {
        var lines = string.Join('\n', section.Lines.TakeLast(SectionLinesMost));
        if (section.Lines.Count > SectionLinesMost)
            lines = $"{section.Lines.Count - SectionLinesMost} earlier lines are left out\n{lines}";
        return $"<h2>{WebUtility.HtmlEncode(section.Title)}</h2>\n"
            + (section.Text.Length == 0 ? "" : $"<p>{WebUtility.HtmlEncode(section.Text)}</p>\n")
            + section.Picture
            + (lines.Length == 0 ? "" : $"<pre>{WebUtility.HtmlEncode(lines)}</pre>\n");
    }

    /// <summary>Removes everything that ended before a time. The end stays: the failure is there.</summary>
    private static Timeline Later(Timeline all, long from) => all with
    {
        Title = string.Create(CultureInfo.InvariantCulture, $"{all.Title}, from {from / 1e6:F3} s on"),
        Messages = [.. all.Messages.Where(message => message.Arrived >= from)],
        States =
        [
            // The last earlier state of each server still holds.
            .. all.States.Where(state => state.At < from).GroupBy(state => state.Lane).Select(lane => lane.Last()),
            .. all.States.Where(state => state.At >= from),
        ],
        Spans = [.. all.Spans.Where(span => span.To >= from)],
        Operations = [.. all.Operations.Where(operation => operation.To >= from || operation.IsWrong)],
        Notes = [.. all.Notes.Where(note => note.At >= from)],
        Flushes = [.. all.Flushes.Where(flush => flush.At >= from)],
    };

    private static string Resource(string name)
    {
        using var stream = typeof(TimelinePage).Assembly.GetManifestResourceStream($"RaftKv.Sim.Timelines.{name}")!;
        using var reader = new StreamReader(stream);
        return reader.ReadToEnd();
    }

    [GeneratedRegex("{(title|violation|above|below|style|script|data)}")]
    private static partial Regex Placeholder();
}
