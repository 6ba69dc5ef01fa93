using RaftKv.Sim.Cluster;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.Parts.Sim;

public sealed class CoverageTests
{
    private static readonly Coverage _coverage = new(
        ["A/One/x.cs:10", "A/One/x.cs:9", "A/One/Deep/y.cs:1", null, "A/Two/z.cs:4", "A.B/top.cs:2"],
        place => place is 2 or 4);

    [Fact]
    public void Places_count_for_their_project_and_its_first_folder()
    {
        Assert.Equal([new("A", 2, 4), new("A/One", 1, 3), new("A/Two", 1, 1), new("A.B", 0, 1)], _coverage.Shares);
        Assert.Equal(["A.B/top.cs:2", "A/One/x.cs:9", "A/One/x.cs:10"], _coverage.Unreached);
    }

    [Fact]
    public void A_folder_below_its_share_or_an_assembly_without_one_is_reported() => Assert.Equal(
        ["A/One has fallen from 34 % to 33 %.", "A.B has no recorded share; the seeds reach 0 %."],
        _coverage.Shortfalls(Coverage.ParseShares(["# shares", "A 50 # all", "", "A/One\t34 %"])));

    [Fact]
    public void Pairs_are_counted_by_seed_and_those_that_never_met_are_listed()
    {
        var pairs = new PairCoverage();
        var allButOne = Enum.GetValues<InterruptionKind>().Where(kind => kind != InterruptionKind.Upgrade);
        pairs.Add(allButOne.Select(kind => (WaitKind.IdleWatch, kind)));
        pairs.Add([(WaitKind.IdleWatch, InterruptionKind.PowerLoss)]);
        using var output = new StringWriter();

        pairs.Write(output);

        var lines = output.ToString().Split(Environment.NewLine);
        Assert.Contains(lines, line =>
            line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is ["IdleWatch", "2", "1", ..]);
        Assert.Contains(lines, line => line.StartsWith("9 of ", StringComparison.Ordinal));
        Assert.Contains("  IdleWatch never met: Upgrade", lines);
    }

    [Theory]
    [InlineData("B")]
    [InlineData("B 101")]
    [InlineData("B 9.5")]
    [InlineData("A 2")]
    public void A_line_that_is_no_share_is_refused(string line) => Assert.StartsWith(
        "line 2 ", Assert.Throws<FormatException>(() => Coverage.ParseShares(["A 1", line])).Message,
        StringComparison.Ordinal);
}
