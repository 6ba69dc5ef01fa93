using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

public sealed class LongestSeedTests
{
    /// <summary>The interval of an added fault follows from the length of the seed. No sweep has each pair.</summary>
    [Fact]
    public void Each_fault_can_be_added_to_the_longest_seed()
    {
        var longest = Enumerable.Sequence(1UL, 3000UL, 1UL).Select(seed => Schedule.Of(seed))
            .MaxBy(schedule => schedule.Configuration.Faults.Duration)!;
        var seed = longest.Configuration;
        var crossings = Exclusions.Traits.Where(trait => trait.Add is not null).Select(trait => seed.Offer(trait));
        var results = crossings.Distinct().Select(crossed => Schedule.Of(longest.Seed, _ => crossed).Run());

        Assert.All(results, result => Assert.Null(result.Exception));
    }
}
