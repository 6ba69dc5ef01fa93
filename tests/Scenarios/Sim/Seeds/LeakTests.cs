using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using Xunit;

namespace RaftKv.Scenarios.Seeds;

/// <summary>Gives the servers of a seed a leak, which the checks must name.</summary>
public sealed class LeakTests
{
    [Fact]
    public void A_handler_that_is_added_for_each_command_is_found_at_rest()
    {
        var leaking = new ClusterScenario(watch: (_, cluster) => cluster.ServerStarted += (_, server, _, _) =>
            server.StateMachine.Applied += (_, _, _) => server.Replica.Failed += _ => { });

        var violation = new Schedule(leaking, 1, Calm() with { ChecksLeaks = true }).Run().Violation;

        Assert.Matches(@"nothing is left: n\d has \d+ items in Replica`1.Failed", violation);
    }

    private static SeedConfiguration Calm()
    {
        var drawn = Schedule.Of(1, SeedConfiguration.Benchmark).Configuration;
        var faults = new FaultSettings { Duration = TimeSpan.FromSeconds(5), TimeScale = drawn.ElectionTimeout };
        return drawn with { Faults = faults, ChecksState = true };
    }
}
