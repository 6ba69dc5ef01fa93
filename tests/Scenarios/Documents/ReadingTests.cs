using System.Text.RegularExpressions;
using Xunit;

namespace RaftKv.Scenarios.Documents;

/// <summary>The manual speaks to users, and they can find each of its pages.</summary>
public sealed partial class ReadingTests
{
    private static readonly string[] _written =
    [
        .. Repository.Pages.Where(page =>
            page != "docs/reference.md" && !page.StartsWith("docs/api/", StringComparison.Ordinal)),
    ];

    public static TheoryData<string> UsersPages =>
    [
        .. _written.Where(page => page.StartsWith("docs/", StringComparison.Ordinal) && page != "docs/testing.md"),
        "README.md",
        "CHANGELOG.md",
    ];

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

    [GeneratedRegex(@"`(\w+(?:Tests|Scenarios))[`.]")]
    private static partial Regex TestClass();
}
