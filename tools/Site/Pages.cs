using System.Text;
using Markdig;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace RaftKv.Site;

/// <summary>
/// Copies the README and all that it leads to. The pages are written for a clone, so they also link to source files and
/// to folders. Each of those becomes a page. A link whose title is the full name of a type leads to its reference.
/// </summary>
internal sealed class Pages(string folder, IReadOnlyList<string> tracked)
{
    private const string Manual = "docs/README.md";

    private static readonly MarkdownPipeline _markdown =
        new MarkdownPipelineBuilder().UsePipeTables().UsePreciseSourceLocation().Build();

    private readonly HashSet<string> _seen = [];
    private readonly Queue<string> _open = [];

    public void Write()
    {
        PageOf("README.md");
        while (_open.TryDequeue(out var path))
            Save(PageOf(path), Directory.Exists(path) ? Listing(path) : IsMarkdown(path) ? Relinked(path) : Code(path));
        foreach (var image in Directory.GetFiles("docs/images", "*", SearchOption.AllDirectories))
            File.Copy(image, Place(image));
        Save("toc.md", "# [Manual](docs/)\n# [Libraries](api/)\n# [Changelog](CHANGELOG.md)\n");
        Save("docs/toc.md", Contents());
    }

    private static bool IsMarkdown(string path) => path.EndsWith(".md", StringComparison.Ordinal);

    private static string Relative(string from, string to) =>
        Path.GetRelativePath(Path.Combine(".", from), to).Replace('\\', '/');

    /// <summary>The search leaves out the pages of files and folders.</summary>
    private static string Heading(string path) => $"---\n_noindex: true\n---\n# `{path}`\n\n";

    private static string Code(string path) =>
        $"{Heading(path)}``````{Path.GetExtension(path).TrimStart('.')}\n{File.ReadAllText(path)}\n``````\n";

    /// <summary>The sections of the manual's index, each with the first link of each of its items.</summary>
    private static string Contents()
    {
        var contents = new StringBuilder("# [Overview](index.md)\n");
        var level = "#";
        var text = File.ReadAllText(Manual);
        foreach (var block in Markdown.Parse(text, _markdown))
        {
            if (block is HeadingBlock { Level: 2 } && block.Parent![block.Parent.IndexOf(block) + 1] is ListBlock)
            {
                contents.Append('#').AppendLine(text[(block.Span.Start + 2)..(block.Span.End + 1)]);
                level = "##";
            }

            if (block is not ListBlock { IsOrdered: false } list)
                continue;
            foreach (var link in list.Select(item => item.Descendants<LinkInline>().First()))
            {
                if (!link.Url!.StartsWith("..", StringComparison.Ordinal))
                    contents.Append(level).Append(' ').AppendLine(text.Substring(link.Span.Start, link.Span.Length));
            }
        }

        return contents.ToString();
    }

    /// <summary>Returns the page for a path of the clone, and sees to it that it is written.</summary>
    private string PageOf(string path)
    {
        if (File.Exists($"{path}/README.md"))
            path += "/README.md";
        // DocFX reports a link without a target.
        if (Path.GetExtension(path) is ".png" or ".svg" or ".gif" || !Path.Exists(path))
            return path;
        if (_seen.Add(path))
            _open.Enqueue(path);
        // Web servers hide the folders whose names begin with a dot.
        var page = path.TrimStart('.');
        return Directory.Exists(path) ? $"{page}/index.md"
            : Path.GetFileName(page) == "README.md" ? $"{page[..^"README.md".Length]}index.md"
            : IsMarkdown(page) ? page
            : $"{page}.md";
    }

    private string Relinked(string path)
    {
        var text = File.ReadAllText(path);
        var home = Path.GetDirectoryName(path)!;
        var links = Markdown.Parse(text, _markdown).Descendants<LinkInline>();
        foreach (var link in links.OrderByDescending(link => link.UrlSpan.Start).ToArray())
        {
            var parts = link.Url!.Split('#');
            if (parts[0].Length == 0 || parts[0].Contains(':'))
                continue;
            var isType = link.Title?.StartsWith("RaftKv.", StringComparison.Ordinal) == true;
            if (!isType)
                parts[0] = Relative(home, PageOf(Relative(".", Path.Combine(home, parts[0]))));
            var url = isType
                ? $"xref:{link.Title!.Replace("<T>", "%601", StringComparison.Ordinal)}"
                : string.Join('#', parts);
            text = text.Remove(link.UrlSpan.Start, link.UrlSpan.Length).Insert(link.UrlSpan.Start, url);
        }

        return text;
    }

    private string Listing(string path) => Heading(path) + string.Concat(
        from file in tracked
        where file.StartsWith($"{path}/", StringComparison.Ordinal)
        let name = file[(path.Length + 1)..]
        where !name.EndsWith("packages.lock.json", StringComparison.Ordinal)
        select path.StartsWith("samples/", StringComparison.Ordinal)
            ? $"- [`{name}`]({Relative(path, PageOf($"{path}/{name}"))})\n"
            : $"- `{name}`\n");

    private void Save(string page, string text) => File.WriteAllText(Place(page), text);

    private string Place(string path)
    {
        var file = new FileInfo(Path.Combine(folder, path));
        file.Directory!.Create();
        return file.FullName;
    }
}
