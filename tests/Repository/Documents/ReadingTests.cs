using System.Text.RegularExpressions;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.RepositoryTests.Documents;

/// <summary>The manual speaks to users, and they can find each of its pages.</summary>
public sealed partial class ReadingTests
{
    private const string Index = "docs/README.md";

    /// <summary>The pages in the sections of the manual.</summary>
    private static readonly string[] _manual = [.. Repository.Pages.Where(page => PageOfSection().IsMatch(page))];

    public static TheoryData<string> UsersPages =>
    [
        .. _manual.Where(page =>
            page != "docs/reference/commands.md" && !page.StartsWith("docs/internals/", StringComparison.Ordinal)),
        "README.md",
        "CHANGELOG.md",
    ];

    [Theory]
    [MemberData(nameof(UsersPages))]
    public void Only_the_pages_on_internals_name_tests(string page) =>
        Assert.DoesNotContain(
            TestClass().Matches(Repository.Read(page)).Select(name => name.Groups[1].Value),
            name => Repository.Tests.Contains(name) && !IsSample(name));

    [Fact]
    public void The_index_links_to_every_page_of_the_manual() =>
        Assert.All(_manual, page =>
            Assert.Contains($"]({page["docs/".Length..]})", Repository.Read(Index), StringComparison.Ordinal));

    private static bool IsSample(string name) => Repository.Sources.Any(file =>
        file.StartsWith("samples/", StringComparison.Ordinal) && Path.GetFileNameWithoutExtension(file) == name);

    [GeneratedRegex(@"`(\w+(?:Tests|Scenarios))[`.]")]
    private static partial Regex TestClass();

    [GeneratedRegex("^docs/[^/]+/[^/]+$")]
    private static partial Regex PageOfSection();
}
