using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using RaftKv.Linearizability;
using RaftKv.Sim;
using Samples;
using Xunit;
using static RaftKv.Parts.Sim.Engine.SmallScenarios;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>A scenario runs as a unit test, which throws what a user needs to go on.</summary>
public sealed class ScenarioRunTests
{
    [Fact]
    public void A_failure_has_its_seed_its_property_its_faults_a_report_and_the_way_to_repeat_it()
    {
        var shop = new ShopScenario(flushesFirst: false);

        var failure = Assert.Throws<ScenarioException>(() => shop.Run());

        Assert.Equal((2UL, "no confirmed order is lost"), (failure.Seed, failure.Property));
        Assert.Matches(
            @"(?s)^seed 2 failed: no confirmed order is lost: .*shop: the power failed.*call Replay\("".*json""\)",
            failure.Message);
        var page = TakeReport(failure);
        Assert.Matches(@"RunCommandLine\(\[&quot;replay&quot;, &quot;2&quot;, &quot;--trace&quot;\]\)", page);
        Assert.DoesNotContain("testhost", page, StringComparison.Ordinal);
    }

    [Fact]
    public void The_headline_and_the_trace_are_those_of_the_reduced_run()
    {
        var test = ForgetfulRegister();

        var failure = Assert.Throws<ScenarioException>(() => test.Run(1, 1));

        var schedule = Regex.Match(failure.Message, @"\[""replay"", ""(.*?)""").Groups[1].Value;
        using var replay = new StringWriter();
        test.RunCommandLine(["replay", Regex.Unescape(schedule), "--trace"], replay, replay);
        TakeReport(failure);
        var headline = failure.Message.Split('\n')[0];
        Assert.Contains("put x = \"1\"", headline, StringComparison.Ordinal);
        Assert.Contains(headline["seed 1 failed: ".Length..], $"{replay}", StringComparison.Ordinal);
    }

    [Fact]
    public void The_list_has_a_contradicting_call_that_belongs_to_no_repeated_operation()
    {
        var failure = Assert.Throws<ScenarioException>(() => ForgetfulRegister().Run(1, 1));

        TakeReport(failure);
        Assert.Matches(
            @"operations:\n.* s  client: write; .*\n.* s  client: calls get x; done: read ""0"" from x\nThe report",
            failure.Message);
    }

    [Fact]
    public void An_exception_of_a_node_comes_with_its_stack()
    {
        var test = Calm(run => run.RunWithFaults(run.World.AddNode("a", _ => Stumble())));

        var failure = Assert.Throws<ScenarioException>(() => test.Run(5, 9));

        TakeReport(failure);
        Assert.Matches("(?s)^seed 5 failed: no unhandled exception: .*Stumble.*without any fault", failure.Message);

        static void Stumble() => throw new InvalidOperationException();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void State_that_seeds_share_fails_the_test_even_if_it_changes_only_a_message(bool changesTiming)
    {
        var shared = 0;
        var test = Calm(run => run.RunWithFaults(run.World.AddNode("a", async (node, _) =>
        {
            var number = Interlocked.Increment(ref shared);
            await Task.Delay(Ms(changesTiming ? number : 1), node.Time);
            node.Send(node, $"number {number}");
        })));

        var failure = Assert.Throws<ScenarioException>(() => test.Run(7, 7));

        Assert.Equal((7UL, "determinism"), (failure.Seed, failure.Property));
        Assert.Contains("call Run(7, 7)", failure.Message, StringComparison.Ordinal);
        Assert.Matches("(?s)static field.*\n 1 .*number 2\n 2 .*number 3\n", failure.Message);
        Assert.Contains("seed 1 failed: determinism", test.Sweep(1).Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_condition_that_no_seed_reaches_fails_the_test_without_a_seed()
    {
        var test = Calm(run => run.Sometimes("pigs fly", () => run.Seed == 4));

        test.Run(1, 4);
        var failure = Assert.Throws<ScenarioException>(() => test.Run(1, 3));

        Assert.Equal((null, "pigs fly"), (failure.Seed, failure.Property));
    }

    [Fact]
    public void The_way_to_repeat_a_failure_runs_it_once_on_the_calling_thread()
    {
        var threads = new ConcurrentQueue<int>();
        var test = Calm(run => run.RunWithFaults(run.World.AddNode("a", _ =>
        {
            threads.Enqueue(Environment.CurrentManagedThreadId);
            run.Fail("it works", "it does not");
        })));
        var failure = Assert.Throws<ScenarioException>(() => test.Run(3, 3));
        var file = Regex.Unescape(Regex.Match(failure.Message, @"call Replay\(""(.*?)""\)").Groups[1].Value);
        threads.Clear();

        ScenarioException[] again =
        [
            Assert.Throws<ScenarioException>(() => test.Replay(file)),
            Assert.Throws<ScenarioException>(() => test.Replay(3)),
        ];

        TakeReport(failure);
        Assert.All(again, each => Assert.Equal((3UL, "it works"), (each.Seed, each.Property)));
        Assert.Equal([Environment.CurrentManagedThreadId, Environment.CurrentManagedThreadId], threads);
    }

    [Fact]
    public void A_time_limit_runs_new_seeds_each_time_and_names_them()
    {
        var (seeds, printed) = (new ConcurrentBag<ulong>(), new List<string>());
        var test = new ScenarioTest(run => seeds.Add(run.Seed)) { Print = printed.Add };

        test.Run(Ms(200));
        var range = $"{seeds.Min()}..{seeds.Max()}";
        test.Run(TimeSpan.FromTicks(1));

        Assert.Matches($@"(?s)^Seeds +{range}\nSimulated .*PASSED: \d+ seeds?, ", printed[0]);
        Assert.Contains("PASSED: 1 seed,", printed[1], StringComparison.Ordinal);
        Assert.DoesNotContain(range.Split('.')[0], printed[1], StringComparison.Ordinal);
    }

    [Fact]
    public void An_invariant_fails_at_the_step_that_breaks_it_even_if_the_next_one_repairs_it()
    {
        var leaders = 0;
        var result = Calm(run =>
        {
            run.Always("one leader", () => leaders <= 1, () => $"there are {leaders}");
            run.RunWithFaults(run.World.AddNode("a", async platform =>
            {
                await Task.Delay(Ms(5), platform.Time);
                leaders = 2;
                await Task.Yield();
                leaders = 1;
            }));
        }).Trace();

        Assert.Equal("one leader: there are 2 (at 0.0050000 s on a)", result.Violation);
    }

    [Fact]
    public void An_undecided_seed_fails_the_test()
    {
        var test = Calm(run => run.Undecided = HistoryBudget.Exceeded);

        var failure = Assert.Throws<ScenarioException>(() => test.Run(1, 1));

        Assert.StartsWith("seed 1 undecided: linearizability", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_async_scenario_is_refused_because_nobody_would_see_its_end() =>
        Assert.Throws<ArgumentException>(() => new ScenarioTest(async _ => await Task.Yield()));

    [Fact]
    public void A_slow_system_gets_as_many_faults_over_a_longer_time()
    {
        var (usual, slow) = (new ScenarioTest(_ => { }), new ScenarioTest(_ => { }) { TimeScale = Ms(5000) });

        Assert.All(Enumerable.Range(1, 10).Select(seed => (ulong)seed), seed =>
        {
            var (before, after) = (usual.ScheduleOf(seed).Settings.Faults, slow.ScheduleOf(seed).Settings.Faults);
            Assert.Equal(
                (before.Duration * 10, before.PartitionEvery * 10, before.TimeScale * 10),
                (after.Duration, after.PartitionEvery, after.TimeScale));
        });
    }

    /// <summary>Confirms many writes, and then reads the initial value.</summary>
    private static ScenarioTest ForgetfulRegister() => Calm(run =>
    {
        var (client, history) = (run.World.AddNode("client", async _ => { }), run.History(new KvModel(initial: "0")));
        var writes = 0;
        run.Repeat("write", client, Ms(1000), async (_, _) =>
            history.Call(KvInput.Put("x", $"{++writes}")).Return(KvOutput.Done));
        run.RunWithFaults(client);
        run.EventuallySucceeds("a read succeeds", Ms(1000), client, async _ =>
        {
            history.Call(KvInput.Get("x")).Return(KvOutput.Read("0"));
            return true;
        });
    });

    /// <summary>Reads and deletes the report that a failure names.</summary>
    private static string TakeReport(ScenarioException failure)
    {
        var path = Regex.Match(failure.Message, "The report is (.*)").Groups[1].Value;
        var page = File.ReadAllText(path);
        File.Delete(path);
        File.Delete(Path.ChangeExtension(path, ".json"));
        return page;
    }
}
