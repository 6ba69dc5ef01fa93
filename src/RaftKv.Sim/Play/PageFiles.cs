using System.Text.RegularExpressions;
using RaftKv.Sim.Timelines;

namespace RaftKv.Sim.Play;

/// <summary>The files of the page: one by one for the server, or as one page that needs none.</summary>
internal static partial class PageFiles
{
    /// <summary>Each module follows those that it imports.</summary>
    private static readonly string[] _modules =
    [
        "page-shared.js", "film.js", "panels.js", "stage.js", "details.js", "actions.js", "guide.js", "address.js",
        "simulator.js", "keyboard.js", "play.js",
    ];

    /// <returns>Null if there is no such file.</returns>
    public static string? Read(string name)
    {
        if (name is "page.css" or "page-shared.js")
            return TimelinePage.Resource(name);
        if (typeof(PageFiles).Assembly.GetManifestResourceStream($"RaftKv.Sim.Page.{name}") is not { } file)
            return null;
        using var reader = new StreamReader(file);
        return reader.ReadToEnd();
    }

    /// <summary>Runs all lessons, and returns a page that contains their films, its styles and its scripts.</summary>
    /// <exception cref="InvalidDataException">The servers no longer do what a lesson says.</exception>
    public static string RecordLessons()
    {
        var api = new PlayApi(Playground.Empty);
        // The serializer escapes < and >, so a film cannot end its element.
        var films = Lesson.Names.Select(
            name => $"<script type=\"application/json\" data-lesson=\"{name}\">{api.RunLesson(name)}</script>\n");
        // Browsers import no modules from a folder, so these become one.
        var script = Import().Replace(string.Join('\n', _modules.Select(Read)), "");
        var page = StyleSheet().Replace(Read("play.html")!, link => $"<style>\n{Read(link.Groups[1].Value)}</style>");
        return page.Replace(
            "<script type=\"module\" src=\"play.js\">", $"{string.Concat(films)}<script type=\"module\">\n{script}",
            StringComparison.Ordinal);
    }

    [GeneratedRegex("^import [^;]*;", RegexOptions.Multiline)]
    private static partial Regex Import();

    [GeneratedRegex("<link rel=\"stylesheet\" href=\"([^\"]+)\">")]
    private static partial Regex StyleSheet();
}
