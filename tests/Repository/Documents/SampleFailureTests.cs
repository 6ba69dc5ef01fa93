using RaftKv.Rigs;
using Samples;
using Xunit;

namespace RaftKv.RepositoryTests.Documents;

public sealed class SampleFailureTests
{
    [Fact]
    public void The_seed_that_the_page_follows_to_its_cause_fails_as_the_page_says()
    {
        var result = new ShopScenario(flushesFirst: false).ScheduleOf(2).Run();

        Assert.Contains(
            $"seed 2 failed: {result.Violation}\n", Repository.Read("docs/test/simulator.md"),
            StringComparison.Ordinal);
    }
}
