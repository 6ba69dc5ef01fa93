using System.Text.RegularExpressions;

namespace RaftKv.Rigs;

/// <summary>The blocks of C# on the pages, and the samples that they quote.</summary>
internal static partial class Quotes
{
    private static readonly (string Path, string Code)[] _samples =
    [
        .. Repository.Sources.Where(file => file.StartsWith("samples/", StringComparison.Ordinal))
            .Select(file => (file, WithoutSpace(Repository.Read(file)))),
    ];

    /// <summary>The blocks of a page, each with its output if "It prints" and a block of text follow.</summary>
    public static IEnumerable<(string Code, string? Output)> BlocksOf(string page) =>
        Block().Matches(Repository.Read(page))
            .Select(match => (match.Groups[1].Value, match.Groups[2].Success ? match.Groups[2].Value : null));

    /// <summary>Finds the file that has the paragraphs of a block in their order, in any layout.</summary>
    public static string? SampleOf(string block) => _samples.FirstOrDefault(sample =>
    {
        var position = 0;
        foreach (var paragraph in block.Split("\n\n").Select(WithoutSpace))
        {
            position = sample.Code.IndexOf(paragraph, position, StringComparison.Ordinal);
            if (position < 0)
                return false;
            position += paragraph.Length;
        }

        return true;
    }).Path;

    private static string WithoutSpace(string code) => string.Concat(code.Where(each => !char.IsWhiteSpace(each)));

    [GeneratedRegex(
        "```(?:csharp|cs|c#)\n(.*?)```(?:\n\n[^\n`]*prints[^\n`]*\n\n```text\n(.*?)```)?", RegexOptions.Singleline)]
    private static partial Regex Block();
}
