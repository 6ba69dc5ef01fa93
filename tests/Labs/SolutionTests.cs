using Labs.Simulation;
using Xunit;

namespace Labs.Tests;

/// <summary>A short run of the judge, which needs no compiler.</summary>
public sealed class SolutionTests
{
    [Fact]
    public void The_solution_passes_the_last_lab()
    {
        var solution = new Solution(host => new MyRaft(host), host => new MyService(host));

        var result = solution.Judge("5", seeds: 5);

        Assert.Equal(("passed", 5), (result.Verdict, result.Seeds));
    }
}
