using System.Text.RegularExpressions;
using RaftKv.RepositoryTests.Documents.Reference;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.RepositoryTests.Documents;

/// <summary>The page of guarantees names checks that the simulator has.</summary>
public sealed partial class GuaranteeTests
{
    [Fact]
    public void Each_guarantee_names_checks_that_exist()
    {
        var properties = PropertyIndex.Read();
        var rows = LastCell().Matches(Repository.Read("src/RaftKv.Sim/Checks/Guarantees.md"));
        var names = rows.SelectMany(row => row.Groups[1].Value.Split("`, `")).Select(name => name.Trim('`'));

        Assert.NotEmpty(rows);
        Assert.Empty(names.Except(properties.Keys));
    }

    [GeneratedRegex(@"^\| (?!what holds).* \| (.*) \|$", RegexOptions.Multiline)]
    private static partial Regex LastCell();
}
