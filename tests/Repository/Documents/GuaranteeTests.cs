using System.Text.RegularExpressions;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.RepositoryTests.Documents;

/// <summary>The page of guarantees names checks that the simulator has.</summary>
public sealed partial class GuaranteeTests
{
    [Fact]
    public void Each_guarantee_names_checks_that_exist()
    {
        // The explanation of a property could outlive its check.
        var checks = string.Concat(Repository.Sources
            .Where(file => file.StartsWith("src/RaftKv.Sim/", StringComparison.Ordinal))
            .Where(file => Path.GetFileName(file) != "PropertyText.cs").Select(Repository.Read));
        var rows = LastCell().Matches(Repository.Read("docs/use/guarantees.md"));
        var names = rows.SelectMany(row => row.Groups[1].Value.Split("`, `")).Select(name => name.Trim('`'));

        Assert.NotEmpty(rows);
        Assert.All(names, name => Assert.True(checks.Contains($"\"{name}\"", StringComparison.Ordinal), name));
    }

    [GeneratedRegex(@"^\| (?!what holds).* \| (.*) \|$", RegexOptions.Multiline)]
    private static partial Regex LastCell();
}
