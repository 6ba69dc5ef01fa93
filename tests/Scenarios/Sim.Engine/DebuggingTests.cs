using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Debugging;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.Scenarios.Sim.Engine;

public sealed class DebuggingTests
{
    [Fact]
    public void The_debugger_can_stop_at_a_time_or_a_pattern()
    {
        var output = Debug("nodes\nmessages\nlinks\ndisks\nuntil is Leader\nrun\n", out var result);

        Assert.Contains("n1     runs", output, StringComparison.Ordinal);
        Assert.Contains("wal-0000000000000001.log", output, StringComparison.Ordinal);
        Assert.Contains("is Leader in term", output, StringComparison.Ordinal);
        Assert.Equal(Simulation.Run(Clusters.Small(3)).TraceHash, result.TraceHash);
    }

    [Theory]
    [InlineData("replay")]
    [InlineData("debug")]
    public void An_empty_name_of_a_run_is_refused(string command)
    {
        using var output = new StringWriter();
        Assert.Equal(ExitCode.WrongUsage, SimCommandLine.Run([command, ""], output, output));
        Assert.Contains("SEED|FILE is empty", $"{output}", StringComparison.Ordinal);
    }

    [Fact]
    public void A_branch_of_a_run_continues_differently()
    {
        Debug("branch 7\nrun\n", out var branch);
        Assert.NotEqual(Simulation.Run(Clusters.Small(3)).TraceHash, branch.TraceHash);
    }

    [Fact]
    public void The_first_difference_of_two_runs_is_shown_with_context()
    {
        using var output = new StringWriter { NewLine = "\n" };
        Assert.True(TraceDifference.Print(["a", "b", "c"], ["a", "b", "d"], output));
        Assert.Equal("The runs differ at line 3:\n   a\n   b\n 1 c\n 2 d\n", $"{output}");
        Assert.True(TraceDifference.Print(["a"], ["a", "b"], output));
        Assert.True(TraceDifference.Print(["a", "b"], ["a"], output));
        Assert.False(TraceDifference.Print(["a"], ["a"], output));
    }

    private static string Debug(string commands, out SeedResult result)
    {
        using var output = new StringWriter();
        result = Simulation.Run(
            Clusters.Small(3), TextWriter.Null, prepare: world => new Debugger(
                world, TimeSpan.FromSeconds(0.1), new StringReader(commands), output).Attach());
        return $"{output}";
    }
}
