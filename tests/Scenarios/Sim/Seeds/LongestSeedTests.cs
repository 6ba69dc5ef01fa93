using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

public sealed class LongestSeedTests
{
    private const string Begun = "the faults have begun";

    /// <summary>The interval of an added fault follows from the length of the seed. No sweep has each pair.</summary>
    [Fact]
    public void Each_fault_can_be_added_to_the_longest_seed()
    {
        var longest = Enumerable.Sequence(1UL, 3000UL, 1UL).Select(seed => Schedule.Of(seed).Configuration)
            .MaxBy(seed => seed.Faults.Duration)!;
        var crossings = Exclusions.Traits.Where(trait => trait.Add is not null).Select(trait => longest.Offer(trait));

        Assert.All(crossings.Distinct(), crossed => Assert.Equal(Begun, Begin(Schedule.Of(1, _ => crossed)).Property));
    }

    /// <summary>Runs a schedule until each fault has drawn the time of its first strike.</summary>
    private static SeedResult Begin(Schedule schedule) => schedule.Run(
        prepare: world => world.After(TimeSpan.FromSeconds(1), () => world.Fail(Begun, "the test ends here")));
}
