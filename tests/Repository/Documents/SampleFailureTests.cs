using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Minimizing;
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

    [Fact]
    public void The_register_needs_the_faults_that_its_page_shows()
    {
        var test = new ScenarioTest(new RegisterScenario(writesBack: false).Simulate);
        var minimizer = Minimizer.Of(test.ScheduleOf(3))!;
        minimizer.Run();
        var failure = minimizer.Smallest.Run(TextWriter.Null);

        var shown = Regex.Matches(Repository.Read("docs/test/scenario.md"), @"(?m)^ +[\d.]+ s  (.*)$");

        Assert.NotEmpty(shown);
        var incidents = ScheduleFile.Of(minimizer.Smallest, failure, failure.Trace).Incidents!;
        Assert.Subset(
            incidents.Select(line => line.What).ToHashSet(),
            shown.Select(line => line.Groups[1].Value).ToHashSet());
    }
}
