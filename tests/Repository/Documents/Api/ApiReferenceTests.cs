using RaftKv.RepositoryTests.Documents.Reference;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.RepositoryTests.Documents.Api;

public sealed class ApiReferenceTests
{
    private static readonly string _folder = Path.Combine(Repository.Root, "docs", "reference", "api");
    private static readonly Lazy<Dictionary<string, string>> _pages = new(ApiPages.Write);

    [Fact]
    public void The_reference_of_the_libraries_says_what_their_comments_say()
    {
        if (Environment.GetEnvironmentVariable(ReferencePage.RewriteVariable) == "1")
            Rewrite();

        var stored = Directory.GetFiles(_folder)
            .ToDictionary(file => Path.GetFileName(file), file => File.ReadAllText(file).ReplaceLineEndings("\n"));
        var outdated = _pages.Value.Keys.Union(stored.Keys)
            .Where(name => _pages.Value.GetValueOrDefault(name) != stored.GetValueOrDefault(name))
            .ToArray();
        Assert.True(
            outdated.Length == 0,
            $"Out of date in docs/reference/api: {string.Join(", ", outdated)}. Run: {ReferencePage.RewriteCommand}");
    }

    [Theory]
    [InlineData(
        "RaftKv.Client.md",
        "ValueTask<string?> GetStringAsync(KvKey key, CancellationToken cancellationToken = default)")]
    [InlineData("RaftKv.Client.md", "static Clerk Connect(string endpoints, string clusterId = \"raftkv\")")]
    [InlineData("RaftKv.Client.md", "TimeSpan OperationTimeout { get; init; }")]
    [InlineData("RaftKv.KeyValue.md", "static implicit operator KvKey?(string? text)")]
    [InlineData("RaftKv.Sim.md", "protected abstract TSettings Draw(IDecisions choose)")]
    public void A_member_has_its_declaration_and_its_comment(string page, string declaration) =>
        Assert.Contains($"- `{declaration}`<br>\n  ", _pages.Value[page], StringComparison.Ordinal);

    private static void Rewrite()
    {
        var pages = _pages.Value;
        Directory.CreateDirectory(_folder);
        foreach (var file in Directory.GetFiles(_folder))
            File.Delete(file);
        foreach (var (name, text) in pages)
            File.WriteAllText(Path.Combine(_folder, name), text);
    }
}
