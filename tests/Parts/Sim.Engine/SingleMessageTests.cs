using System.Text.Json.Nodes;
using RaftKv.Platform;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.World;
using Samples;
using Xunit;
using static RaftKv.Parts.Sim.Engine.SmallScenarios;

namespace RaftKv.Parts.Sim.Engine;

/// <summary><see cref="FaultKinds.Messages"/> loses, repeats and delays single messages, and nothing else.</summary>
public sealed class SingleMessageTests
{
    [Theory]
    [InlineData("is lost")]
    [InlineData("arrives twice")]
    [InlineData("is late")]
    public void A_seed_has_each_fault_and_its_reduction_keeps_one_message(string fault)
    {
        var scenario = Numbers(fault, FaultKinds.Messages);
        var minimizer = Enumerable.Range(1, 50).Select(seed => Minimizer.Of(scenario.ScheduleOf((ulong)seed)))
            .OfType<Minimizer>().First();

        minimizer.Run();

        var failure = minimizer.Smallest.Run(TextWriter.Null);
        Assert.Collection(
            ScheduleFile.Of(minimizer.Smallest, failure, failure.Trace).Incidents!,
            send => Assert.Equal("a: send", send.What),
            hit => Assert.StartsWith($"a message from a to b {fault}", hit.What, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("is lost")]
    [InlineData("arrives twice")]
    [InlineData("is late")]
    public void Without_the_kind_messages_arrive_once(string fault) =>
        Assert.Equal(ExitCode.Good, Numbers(fault, FaultKinds.None).Sweep(20).ExitCode);

    [Fact]
    public void A_message_of_a_host_to_itself_is_spared() =>
        Assert.Equal(ExitCode.Good, Numbers("is lost", FaultKinds.Messages, sendsToItself: true).Sweep(50).ExitCode);

    [Fact]
    public void A_scenario_with_connections_runs_the_same_with_and_without_the_kind()
    {
        var shop = new ShopScenario(flushesFirst: true);
        var schedule = shop.ScheduleOf(2);
        var harsh = new MessageConditions { Drop = new(1, 2), Duplicate = new(1, 2), Late = new(1, 2), Delay = Ms(40) };
        var settings = schedule.Settings with { Faults = schedule.Settings.Faults with { Messages = harsh } };

        Assert.Equal(schedule.Run().TraceHash, (schedule with { Settings = settings }).Run().TraceHash);
    }

    [Fact]
    public void The_kind_changes_no_other_setting_and_is_stored_only_if_it_is_allowed()
    {
        var (without, with) = (Numbers("", FaultKinds.All & ~FaultKinds.Messages), Numbers("", FaultKinds.All));

        Assert.All(Enumerable.Range(1, 100), seed => Assert.Equal(
            without.ScheduleOf((ulong)seed).Settings.Faults,
            with.ScheduleOf((ulong)seed).Settings.Faults with { Messages = null }));
        Assert.Null(StoredFaults(without)["messages"]);
        Assert.NotNull(StoredFaults(with)["messages"]);

        static JsonNode StoredFaults(Scenario scenario) =>
            ScheduleFile.Of(scenario.ScheduleOf(1), scenario.Trace(), []).Settings["faults"]!;
    }

    [Fact]
    public void Every_way_to_write_a_scenario_has_the_kind_unless_it_leaves_it_out() => Assert.All(
        (Scenario[])
        [
            new ShopScenario(flushesFirst: true), new ScenarioTest(_ => { }), Numbers("", ~FaultKinds.Disks),
            Numbers("", FaultKinds.All & ~FaultKinds.Disks),
        ],
        scenario => Assert.Contains(
            Enumerable.Range(1, 20),
            seed => scenario.ScheduleOf((ulong)seed).Settings.Faults.Messages is { Duplicate.Numerator: > 0 }));

    [Theory]
    [InlineData(DeliveryMode.Ordered)]
    [InlineData(DeliveryMode.Adversarial)]
    public void The_trace_says_how_long_a_copy_takes(DeliveryMode delivery)
    {
        var arrivals = new List<TimeSpan>();
        var once = Calm(run =>
        {
            var nodes = run.World.AddNodes("n", 2, async (node, _) =>
                node.On<string>((_, _) => arrivals.Add(run.World.Now)));
            run.StartAll();
            nodes[0].Post(() => nodes[0].Send(nodes[1], "ball"));
            run.World.RunFor(TimeSpan.FromMinutes(1));
        });
        var faults = new FaultSettings
        {
            Delivery = delivery,
            Duplicate = Ratio.One,
            Messages = new() { Duplicate = Ratio.One },
        };

        var trace = new Schedule(once, 1, new ScenarioSettings { Faults = faults }).Run(TextWriter.Null).Trace;

        Assert.Equal(
            $"a message from n1 to n2 arrives twice, and the copy takes {Seconds.Duration(arrivals[1])} (ball)",
            Assert.Single(trace, line => line.Text.Contains("twice", StringComparison.Ordinal)).Text);
    }

    [Fact]
    public void Copies_do_not_multiply_without_a_bound_if_each_reply_causes_a_request()
    {
        var pingPong = Calm(run =>
        {
            var nodes = run.World.AddNodes("n", 2, async (node, _) =>
                node.On<string>((from, ball) => node.Send(from, ball)));
            run.StartAll();
            nodes[0].Post(() => nodes[0].Send(nodes[1], "ball"));
            run.World.RunUntil(() => run.World.Network.MessageCount > 200_000, Ms(300));
        });
        var faults = new FaultSettings { Messages = new() { Duplicate = Ratio.One } };

        var result = new Schedule(pingPong, 1, new ScenarioSettings { Faults = faults }).Run();

        Assert.Null(result.Violation);
        Assert.InRange(result.Messages, 1000, 100_000);
    }

    /// <summary>Sends the time again and again, and fails if one kind of fault has hit a message.</summary>
    private static ScenarioTest Numbers(string fault, FaultKinds kinds, bool sendsToItself = false) => new(run =>
    {
        var (sent, received) = (0, new HashSet<TimeSpan>());
        var sender = run.World.AddNode("a", Receive);
        var receiver = sendsToItself ? sender : run.World.AddNode("b", Receive);
        run.Repeat("send", sender, Ms(500), async (_, _) =>
        {
            sent++;
            sender.Send(receiver, run.World.Now);
        });
        run.RunWithFaults(receiver);
        run.World.RunFor(TimeSpan.FromMinutes(1));
        Require("is lost", received.Count == sent);

        async Task Receive(SimNode node, NodePlatform platform) => node.On<TimeSpan>((_, at) =>
        {
            var isFirst = received.Add(at);
            Require("arrives twice", isFirst);
            Require("is late", !isFirst || run.World.Now - at < Ms(1000));
        });

        void Require(string without, bool holds)
        {
            if (fault == without && !holds)
                run.Fail("the network is reliable", $"a message {fault}");
        }
    })
    { Faults = kinds };
}
