using RaftKv.Rigs;
using Xunit;

namespace RaftKv.RepositoryTests.Documents.Reference;

public sealed class ReferenceTests
{
    private const string Page = "docs/reference/commands.md";

    [Fact]
    public async Task The_reference_says_what_the_code_has()
    {
        var expected = await ReferencePage.WriteAsync();
        if (Environment.GetEnvironmentVariable(ReferencePage.RewriteVariable) == "1")
            await File.WriteAllTextAsync(Path.Combine(Repository.Root, Page), expected);

        var actual = Repository.Read(Page).ReplaceLineEndings("\n");
        var missing = expected.Split('\n').Except(actual.Split('\n')).Take(10);
        Assert.True(
            expected == actual,
            $"{Page} is out of date. Run: {ReferencePage.RewriteCommand}\n{string.Join('\n', missing)}");
    }
}
