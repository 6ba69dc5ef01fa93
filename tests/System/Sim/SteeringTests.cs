using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.SystemTests.Sim;

/// <summary>The command steer varies the runs that reached rare situations or rare code.</summary>
[Trait("Length", "long")]
public sealed class SteeringTests
{
    private const int Round = 4;

    [Fact]
    public void Variants_come_from_the_seed_that_reached_the_rarest_target()
    {
        var variants = VariantsOf(AfterSeeds(Enumerable.Range(1, 20)), from: 1);

        Assert.All(variants, variant => Assert.Equal(Schedule.Of(7).Configuration, variant.Configuration));
        Assert.Distinct(variants.Append(Schedule.Of(7)));
    }

    [Fact]
    public void A_variant_that_reaches_new_code_is_varied_next()
    {
        var steering = AfterSeeds(Enumerable.Range(1, 20));
        var first = VariantsOf(steering, from: 1);
        for (var number = 1UL; number <= Round; number++)
            steering.AddVariant(number, [true, true, number == 2]);

        Assert.All(VariantsOf(steering, from: Round + 1), variant => Assert.True(
            variant with { Seed = first[1].Seed } == first[1] || variant with { Noise = first[1].Noise } == first[1]));
    }

    [Fact]
    public async Task A_round_waits_for_the_last_variant_of_the_round_before()
    {
        var steering = AfterSeeds(Enumerable.Range(1, 20));
        for (var number = 2UL; number <= Round; number++)
            steering.AddVariant(number, []);

        var next = Task.Run(() => steering.Variant(Round + 1));

        Assert.NotSame(next, await Task.WhenAny(next, Task.Delay(300)));
        steering.AddVariant(1, []);
        await next.WaitAsync(TimeSpan.FromMinutes(1));
    }

    [Fact]
    public void A_target_that_its_variants_miss_makes_way_for_others()
    {
        var steering = AfterSeeds(Enumerable.Range(1, 20));
        for (var number = 1UL; number <= 30 * Round; number++)
            steering.AddVariant(number, []);

        Assert.Contains(
            Enumerable.Range(1, 30 * Round),
            number => steering.Variant((ulong)number).Configuration != Schedule.Of(7).Configuration);
    }

    [Fact]
    public void A_rare_situation_gets_variants_although_many_places_are_rarer()
    {
        var steering = new Steering(places: 50, situations: 1);
        for (var seed = 0; seed < 52; seed++)
            steering.AddSeed((ulong)seed, [.. Enumerable.Range(0, 51).Select(target => target == Math.Min(seed, 50))]);

        Assert.Contains(
            VariantsOf(steering, from: 1).Select(variant => variant.Configuration),
            varied => varied == Schedule.Of(50).Configuration || varied == Schedule.Of(51).Configuration);
    }

    [Fact]
    public void The_order_in_which_seeds_end_does_not_change_the_variants() => Assert.Equal(
        VariantsOf(AfterSeeds(Enumerable.Range(8, 20)), from: 1),
        VariantsOf(AfterSeeds(Enumerable.Range(8, 20).Reverse()), from: 1));

    [Fact]
    public void Probes_tell_which_code_the_runs_reach_and_do_not_change_a_run()
    {
        using var folder = new TemporaryDirectory();
        using var output = new StringWriter();
        var file = folder.File("unreached.txt");
        var plain = new Sweep(Clusters.Runner, new SeedRange(1, 3), 1, TimeSpan.MaxValue);
        plain.Run(progress: null);

        var exitCode = SimCommandLine.Run(
            ["steer", "--seeds", "1..3", "--variants", "2", "--unreached", file], output, TextWriter.Null);

        Assert.Equal(ExitCode.Good, exitCode);
        Assert.Contains($"Digest {plain.Result.Hash}.", $"{output}", StringComparison.Ordinal);
        Assert.Contains("PASSED: 2 seeds", $"{output}", StringComparison.Ordinal);
        var unreached = File.ReadAllLines(file).Select(place => place.Replace('\\', '/')).ToArray();
        // Every run has an election, and none has forged messages.
        Assert.DoesNotContain(FirstStatement("Consensus/Elections/Raft.Election.cs", "void BecomeLeader("), unreached);
        Assert.Contains(
            unreached,
            place => place.StartsWith("RaftKv/Consensus/Replication/Raft.Refusals.cs:", StringComparison.Ordinal));
        Assert.All(unreached, place => Assert.Matches(@"^([\w.]+/)+[\w.]+\.cs:\d+$", place));
    }

    private static string FirstStatement(string file, string method) => $"RaftKv/{file}:" + Repository
        .Read($"src/RaftKv/{file}").Split('\n').Index()
        .SkipWhile(line => !line.Item.Contains(method, StringComparison.Ordinal))
        .Where(line => line.Item.EndsWith(';')).Select(line => line.Index + 1).First();

    /// <summary>All seeds reach target 0, only seed 7 reaches target 1, and none reaches target 2.</summary>
    private static Steering AfterSeeds(IEnumerable<int> seeds)
    {
        var steering = new Steering(places: 3, situations: 0, Round);
        foreach (var seed in seeds)
            steering.AddSeed((ulong)seed, [true, seed == 7, false]);
        return steering;
    }

    private static Schedule[] VariantsOf(Steering steering, int from) =>
        [.. Enumerable.Range(from, Round).Select(number => steering.Variant((ulong)number))];
}
