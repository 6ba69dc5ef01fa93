using RaftKv.Sim;
using Xunit;

namespace RaftKv.Scenarios.Seeds;

/// <summary>Seeds that found a bug. Each must pass, and must still reach its situation.</summary>
public sealed class RareSeedTests
{
    [Theory]
    // A wiped member of the controller that has no shard, and a new node at the former address of its leader.
    [InlineData(108090, "finds the directory of n2 empty", "n10 in group 2 is leaving the cluster")]
    [InlineData(109267, "moves node 2 from n2 to n4", "this is n10, not n2")]
    public void A_seed_that_found_a_bug_passes(ulong seed, string act, string situation)
    {
        var result = Schedule.Of(seed).Run(TextWriter.Null);

        Assert.Null(result.Violation);
        Assert.Contains(result.Trace, line => line.Text.Contains(act, StringComparison.Ordinal));
        Assert.Contains(result.Trace, line => line.Text.Contains(situation, StringComparison.Ordinal));
    }
}
