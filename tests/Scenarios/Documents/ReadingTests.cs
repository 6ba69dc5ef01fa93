using System.Text.RegularExpressions;
using Xunit;

namespace RaftKv.Scenarios.Documents;

/// <summary>The manual stays small enough to read, and speaks to users.</summary>
public sealed partial class ReadingTests
{
    private const int MaxPages = 25;

    /// <summary>A quarter of an hour, at about 235 words a minute.</summary>
    private const int MaxWords = 3500;

    private static readonly string[] _written =
    [
        .. Repository.Pages.Where(page =>
            page != "docs/reference.md" && !page.StartsWith("docs/api/", StringComparison.Ordinal)),
    ];

    public static TheoryData<string> WrittenPages => [.. _written];

    public static TheoryData<string> UsersPages =>
    [
        .. _written.Where(page => page.StartsWith("docs/", StringComparison.Ordinal) && page != "docs/testing.md"),
        "README.md",
        "CHANGELOG.md",
    ];

    [Fact]
    public void The_manual_has_at_most_25_pages_besides_the_references_and_those_of_packages_and_samples() =>
        Assert.InRange(_written.Count(page => !PackageOrSample().IsMatch(page)), 1, MaxPages);

    [Theory]
    [MemberData(nameof(WrittenPages))]
    public void A_page_takes_at_most_15_minutes_to_read(string page) =>
        Assert.InRange(Word().Count(NotRead().Replace(Repository.Read(page), "]")), 1, MaxWords);

    [Theory]
    [MemberData(nameof(UsersPages))]
    public void Only_the_page_on_testing_names_tests(string page) =>
        Assert.DoesNotContain(
            TestClass().Matches(Repository.Read(page)).Select(name => name.Groups[1].Value),
            name => Repository.Tests.Contains(name) && !IsSample(name));

    [Fact]
    public void The_README_links_to_every_page_of_the_manual() =>
        Assert.All(
            _written.Where(page => page.StartsWith("docs/", StringComparison.Ordinal)),
            page => Assert.Contains($"]({page})", Repository.Read("README.md"), StringComparison.Ordinal));

    private static bool IsSample(string name) => Repository.Sources.Any(file =>
        file.StartsWith("samples/", StringComparison.Ordinal) && Path.GetFileNameWithoutExtension(file) == name);

    [GeneratedRegex("^(src|samples|tools/HistoryChecker)/")]
    private static partial Regex PackageOrSample();

    /// <summary>Targets of links, and the source of diagrams.</summary>
    [GeneratedRegex(@"\]\([^)\s]*\)|```mermaid[\s\S]*?```")]
    private static partial Regex NotRead();

    [GeneratedRegex(@"\S*\w\S*")]
    private static partial Regex Word();

    [GeneratedRegex(@"`(\w+(?:Tests|Scenarios))[`.]")]
    private static partial Regex TestClass();
}
