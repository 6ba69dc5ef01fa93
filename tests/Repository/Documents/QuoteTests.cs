using System.Text.RegularExpressions;
using Xunit;

namespace RaftKv.Scenarios.Documents;

/// <summary>The C# on the pages is quoted from <c>samples/</c>, which the build compiles.</summary>
public sealed partial class QuoteTests
{
    private static readonly (string Path, string Code)[] _samples =
    [
        .. Repository.Sources.Where(file => file.StartsWith("samples/", StringComparison.Ordinal))
            .Select(file => (file, WithoutSpace(Repository.Read(file)))),
    ];

    public static TheoryData<string> PagesWithCode =>
        [.. Repository.Pages.Where(page => Block().IsMatch(Repository.Read(page)))];

    [Theory]
    [MemberData(nameof(PagesWithCode))]
    public void Every_block_of_a_page_is_a_quote_from_a_sample(string page) =>
        Assert.All(BlocksOf(page), block => Assert.True(
            SampleOf(block.Code) is not null, $"No file in samples/ has this code of {page}:\n{block.Code}"));

    [Theory]
    [InlineData("using RaftKv.Client;\n\nawait clerk.PutAsync(\"greeting\",\n  \"hello\");", true)]
    [InlineData("await clerk.PutAsync(\"greeting\", \"goodbye\");", false)]
    [InlineData("await clerk.PutAsync(\"greeting\", \"hello\");\n\nusing RaftKv.Client;", false)]
    [InlineData("using RaftKv.Etcd;\n\nawait clerk.PutAsync(\"greeting\", \"hello\");", false)]
    public void A_quote_has_paragraphs_of_one_file_in_their_order(string code, bool isQuote) =>
        Assert.Equal(isQuote ? "samples/Client/Greeting.cs" : null, SampleOf(code));

    /// <summary>The blocks of a page, each with its output if "It prints" and a block of text follow.</summary>
    internal static IEnumerable<(string Code, string? Output)> BlocksOf(string page) =>
        Block().Matches(Repository.Read(page))
            .Select(match => (match.Groups[1].Value, match.Groups[2].Success ? match.Groups[2].Value : null));

    /// <summary>Finds the file that has the paragraphs of a block in their order, in any layout.</summary>
    internal static string? SampleOf(string block) => _samples.FirstOrDefault(sample =>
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
