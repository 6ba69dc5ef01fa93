using RaftKv.Sim;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Commands;
using Xunit;

namespace RaftKv.Scenarios.Sim;

/// <summary>The command steer spends its second half on the seeds that reached rare situations.</summary>
public sealed class SteeringTests
{
    [Fact]
    public void Variants_come_from_the_seeds_of_the_rarest_situations_in_whatever_order_they_ended()
    {
        // Situation n is reached by n + 1 seeds, from 100 n on.
        var reached = Enumerable.Range(0, 7)
            .SelectMany(n => Enumerable.Range(100 * n, n + 1).Select(seed => ((Situation)n, (ulong)seed))).ToArray();
        var seeds = SeedsOfVariants(new Steering(reached));
        Assert.Equal(reached.Select(each => each.Item2).Where(seed => seed < 500), seeds.Distinct().Order());
        Assert.Equal(seeds, SeedsOfVariants(new Steering(Enumerable.Reverse(reached))));
    }

    [Fact]
    public void Each_variant_is_another_run_and_is_reported_under_its_own_number()
    {
        using var runner = new ClusterRunner(new Steering([(Situation.EntriesReplaced, 7)]).Variant);
        SeedResult[] runs = [Simulation.Run(Schedule.Of(7)), runner.Run(1), runner.Run(2)];
        Assert.Equal([7UL, 1UL, 2UL], runs.Select(run => run.Seed));
        Assert.Distinct(runs.Select(run => run.TraceHash));
    }

    private static ulong[] SeedsOfVariants(Steering steering) =>
        [.. Enumerable.Range(1, 25).Select(number => steering.Variant((ulong)number).Seed)];
}
