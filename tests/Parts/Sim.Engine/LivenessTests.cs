using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.World;
using Xunit;
using static RaftKv.Parts.Sim.Engine.SmallScenarios;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>A scenario can demand progress, also beside a broken minority, and that some seed reaches a case.</summary>
public sealed class LivenessTests
{
    [Theory]
    [InlineData(2000, null)]
    [InlineData(4000, "it rings: it has not happened within 3 s after 0.0000000 s; it is silent (at 3.0000000 s)")]
    public void A_condition_must_become_true_in_time(int ringsAt, string? violation)
    {
        var result = Calm(run =>
        {
            var hasRung = false;
            run.World.After(Ms(ringsAt), () => hasRung = true);
            run.Eventually("it rings", Ms(3000), () => hasRung, () => "it is silent");
        }).Trace();

        Assert.Equal((violation, Ms(Math.Min(ringsAt, 3000))), (result.Violation, result.SimulatedTime));
    }

    [Theory]
    [InlineData(3, null)]
    [InlineData(1000, "it works")]
    public void An_operation_is_tried_again_until_it_succeeds(int succeedsAt, string? property)
    {
        var result = Calm(run =>
        {
            var (client, attempts) = (run.World.AddNode("client", _ => { }), 0);
            client.Start();
            run.EventuallySucceeds("it works", Ms(1000), client, async _ => ++attempts == succeedsAt);
        }).Trace();

        Assert.Equal(property, result.Property);
    }

    [Fact]
    public void A_node_cannot_wait_for_the_world_that_runs_it()
    {
        var result = Calm(run =>
        {
            run.World.AddNode("a", _ => run.Eventually("never", Ms(1), () => false)).Start();
            run.World.RunFor(Ms(1));
        }).Trace();

        Assert.Contains("Call it from the scenario itself", result.Violation, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(4, false)]
    [InlineData(5, false)]
    [InlineData(5, true)]
    public void A_minority_is_cut_off_in_each_direction_and_the_majority_never(int count, bool isTotal)
    {
        HashSet<(bool Sends, bool Receives)> shapes = [];
        HashSet<bool> reachesClient = [];
        var scenario = Calm(run =>
        {
            var (servers, client) = (run.World.AddNodes("server", count), run.World.AddNode("client", _ => { }));
            var majority = run.CutOffMinority(servers, isTotal);
            var minority = servers.Except(majority).ToArray();
            Assert.Equal((count / 2) + 1, majority.Count);
            Assert.All(Links([.. majority, client], [.. majority, client]), Assert.True);
            shapes.Add((Links(minority, majority).Contains(true), Links(majority, minority).Contains(true)));
            reachesClient.Add(Links(minority, [client]).Contains(true));
            run.RunWithFaults(servers);

            bool[] Links(IEnumerable<SimNode> senders, IEnumerable<SimNode> receivers) =>
            [
                .. from sender in senders
                   from receiver in receivers
                   select run.World.Network.Link(sender.Index, receiver.Index).IsUp,
            ];
        });

        Assert.All(Enumerable.Range(1, 40), seed => Assert.Null(scenario.Trace((ulong)seed).Violation));
        Assert.Equal(isTotal ? 1 : 4, shapes.Count);
        Assert.Contains((false, false), shapes);
        Assert.Equal(2, reachesClient.Count);
    }

    [Fact]
    public void A_failure_names_the_lasting_partition_and_its_reduction_keeps_it()
    {
        var needsAll = Calm(run =>
        {
            var servers = run.World.AddNodes("s", 3, async (node, _) => node.Serve<string>(text => text));
            run.RunWithFaults(servers);
            run.CutOffMinority(servers, isTotal: true);
            run.EventuallySucceeds("all reply", Ms(1000), servers[0], async _ =>
                await servers[0].AskAsync<string>(servers, "hello", needed: 3, Ms(100)) is not null);
        });
        var minimizer = Minimizer.Of(needsAll.ScheduleOf(1))!;

        minimizer.Run();

        var failure = minimizer.Smallest.Run(TextWriter.Null);
        Assert.Matches("^all reply: .*; nothing passes from s1 to s", failure.Violation);
        var incident = Assert.Single(ScheduleFile.Of(minimizer.Smallest, failure, failure.Trace).Incidents!);
        Assert.StartsWith("nothing passes between s", incident.What, StringComparison.Ordinal);
    }

    [Fact]
    public void Two_servers_have_no_minority() => Assert.Contains(
        "at least three different servers",
        Calm(run => run.CutOffMinority(run.World.AddNodes("s", 2))).Trace().Violation, StringComparison.Ordinal);

    [Theory]
    [InlineData(3, ExitCode.Good)]
    [InlineData(2, ExitCode.Violation)]
    public void Some_seed_must_reach_a_condition_if_only_for_a_moment(int seeds, int exitCode) =>
        Assert.Equal(exitCode, BusyInSeedThree().Sweep(seeds).ExitCode);

    [Theory]
    [InlineData(3, "Passed")]
    [InlineData(2, "Failed")]
    public void Merged_shards_add_up_the_seeds_that_reach_a_condition(int seeds, string verdict)
    {
        var lines = Enumerable.Range(0, 2)
            .SelectMany(shard => BusyInSeedThree().Sweep(seeds, "--json", "--shard", $"{shard}/2").Output.Split('\n'));

        Assert.Equal(verdict, $"{SweepResult.Merge([.. SweepResult.In(lines)]).Verdict}");
    }

    private static ScenarioTest BusyInSeedThree() => Calm(run =>
    {
        var isBusy = false;
        var node = run.World.AddNode("a", async (node, _) =>
        {
            isBusy = run.Seed == 3;
            await Task.Delay(Ms(1), node.Time);
            isBusy = false;
        });
        run.Sometimes("a is busy", () => isBusy);
        run.RunWithFaults(node);
    });
}
