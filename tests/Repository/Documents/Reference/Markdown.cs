using System.Text.RegularExpressions;

namespace RaftKv.RepositoryTests.Documents.Reference;

/// <summary>Turns texts of the code into parts of a page.</summary>
internal static partial class Markdown
{
    /// <returns>The table and an empty line; nothing if there are no rows.</returns>
    public static string Table(string[] header, IEnumerable<string[]> rows)
    {
        var body = string.Concat(rows.Select(Row));
        return body.Length == 0 ? "" : $"{Row(header)}|{string.Concat(header.Select(_ => "---|"))}\n{body}\n";
    }

    /// <summary>Plain text on one line, with what a browser would take for markup escaped.</summary>
    public static string Text(string? text) => Markup().Replace(Spaces().Replace(text ?? "", " ").Trim(), @"\$0");

    public static string Code(string text) => text.Length == 0 ? "" : $"`{text}`";

    private static string Row(string[] cells) =>
        $"| {string.Join(" | ", cells.Select(cell => cell.Replace("|", @"\|", StringComparison.Ordinal)))} |\n";

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    [GeneratedRegex(@"[\\<*]")]
    private static partial Regex Markup();
}
