using RaftKv.Rigs;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.RepositoryTests.Documents;

public sealed class TraceLegendTests
{
    [Fact]
    public void The_page_and_the_program_show_the_same_trace_legend()
    {
        var printed = ClusterScenario.Instance.Vocabulary.TraceLegend;
        Assert.Contains(
            $"```\n{printed}\n```\n", File.ReadAllText(Path.Combine(Repository.Root, "docs/reference/simulator.md")),
            StringComparison.Ordinal);
    }
}
