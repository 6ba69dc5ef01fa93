using RaftKv.Rigs;
using Xunit;

namespace RaftKv.RepositoryTests.Documents.Reference;

public sealed class ReferenceTests
{
    [Fact]
    public async Task The_reference_says_what_the_code_has() =>
        await RequireAsync("docs/reference/commands.md", await ReferencePage.WriteAsync());

    [Fact]
    public Task The_page_of_the_checks_lists_those_of_the_code() =>
        RequireAsync(CheckTables.Page, CheckTables.Into(Repository.Read(CheckTables.Page).ReplaceLineEndings("\n")));

    private static async Task RequireAsync(string page, string expected)
    {
        if (Environment.GetEnvironmentVariable(ReferencePage.RewriteVariable) == "1")
            await File.WriteAllTextAsync(Path.Combine(Repository.Root, page), expected);

        var actual = Repository.Read(page).ReplaceLineEndings("\n");
        var missing = expected.Split('\n').Except(actual.Split('\n')).Take(10);
        Assert.True(
            expected == actual,
            $"{page} is out of date. Run: {ReferencePage.RewriteCommand}\n{string.Join('\n', missing)}");
    }
}
