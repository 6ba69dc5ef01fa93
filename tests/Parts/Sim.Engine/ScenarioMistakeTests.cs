using RaftKv.Platform;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>The simulator names the usual mistakes in a scenario.</summary>
public sealed class ScenarioMistakeTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Blocking_on_a_task_fails_the_seed_even_if_the_node_catches_the_exception(bool catches)
    {
        var toy = new Toy(run => run.RunWithFaults(run.World.AddNode("a", Block)));

        var result = await Task.Run(() => toy.ScheduleOf(1).Run()).WaitAsync(TimeSpan.FromMinutes(1));

        Assert.EndsWith("Use await. (at 0.0000000 s on a)", result.Violation, StringComparison.Ordinal);
        Assert.Contains(nameof(Block), result.Exception, StringComparison.Ordinal);

        void Block(NodePlatform platform)
        {
            try
            {
                Task.Delay(TimeSpan.FromSeconds(1), platform.Time).GetAwaiter().GetResult();
            }
            catch (InvalidOperationException) when (catches)
            {
            }
        }
    }

    [Fact]
    public async Task A_wait_that_is_not_for_a_task_is_allowed()
    {
        using var never = new ManualResetEvent(initialState: false);
        var toy = new Toy(run => run.RunWithFaults(run.World.AddNode("a", _ => never.WaitOne(1))));

        Assert.Null((await Task.Run(() => toy.ScheduleOf(1).Run())).Violation);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_blocking_wait_that_nothing_can_end_fails_the_seed(bool isOnNode)
    {
        using var gate = new SemaphoreSlim(0);
        var toy = new Toy(run =>
        {
            run.World.After(TimeSpan.FromSeconds(1), gate.Wait);
            run.RunWithFaults(run.World.AddNode("a", _ => gate.Wait(isOnNode ? Timeout.Infinite : 0)));
        });

        var result = await Task.Run(() => toy.ScheduleOf(1).Run()).WaitAsync(TimeSpan.FromMinutes(1));

        Assert.EndsWith(
            $"WaitAsync. (at {(isOnNode ? "0.0000000 s on a" : "1.0000000 s")})", result.Violation,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("at once", "0.0050000")]
    [InlineData("after an await", "0.0050000")]
    [InlineData("in the scenario", "20.0000000")]
    public void An_async_lambda_outside_the_nodes_fails_the_seed_and_not_the_process(string when, string time)
    {
        var result = new Toy(run =>
        {
            Action fail = async () =>
            {
                if (when == "after an await")
                    await Task.Yield();
                throw new FormatException("broken");
            };
            if (when != "in the scenario")
                run.World.After(TimeSpan.FromMilliseconds(5), fail);
            run.RunWithFaults(run.World.AddNodes("a", 1));
            if (when == "in the scenario")
                fail();
        }).ScheduleOf(1).Run();

        Assert.Equal($"no unhandled exception: broken (at {time} s)", result.Violation);
    }

    [Fact]
    public void All_missing_members_of_the_runtime_are_named_at_once_with_its_version()
    {
        var find = new MemberLookup();
        find.Members(typeof(Task), "m_stateObject m_gone");
        find.Field(find.Type("System.Gone"), "_part");
        find.Method(typeof(Task), "Vanished");

        var error = Assert.Throws<PlatformNotSupportedException>(find.RequireAll);

        Assert.Matches(@"\.NET \d.* members Task.m_gone, System.Gone, Task.Vanished\. Your code is not", error.Message);
    }

    [Fact]
    public void A_trace_shows_the_value_of_a_union() =>
        Assert.Equal("Wrapped { Item = [4, 7] }", MessageText.Of(new Wrapped(new List<int> { 4, 7 })));

    [Fact]
    public void A_real_timer_fails_the_seed_at_its_call()
    {
        using var escapes = new EscapeDetector();
        var toy = new Toy(run => run.RunWithFaults(run.World.AddNode("a", async _ => await Task.Delay(1))));

        var violation = toy.ScheduleOf(1).Run(escapes: escapes).Violation;

        Assert.Matches(
            @"(?s)^determinism: .*platform\.Time.*ScenarioMistakeTests.*\(at 0\.0000000 s on a\)$", violation);
        Assert.DoesNotContain("EventSource", violation, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "no host has run")]
    [InlineData(true, "no operation has begun")]
    public void A_scenario_that_forgets_to_run_does_not_pass(bool repeats, string complaint)
    {
        var toy = new Toy(run =>
        {
            var node = run.World.AddNode("a", _ => { });
            if (repeats)
            {
                run.Repeat("work", node, TimeSpan.FromSeconds(1), (_, _) => Task.CompletedTask);
                node.Start();
            }

            run.World.RunFor(TimeSpan.FromSeconds(5));
        });

        Assert.Contains(complaint, toy.ScheduleOf(1).Run().Violation, StringComparison.Ordinal);
    }

    [Fact]
    public void A_description_that_throws_does_not_replace_the_failure()
    {
        var result = new Toy(run =>
        {
            var node = run.World.AddNode("a", _ => { });
            run.Describe(node, () => throw new FormatException("no state"));
            run.RunWithFaults(node);
            run.Fail("the real one", "");
        }).ScheduleOf(1).Run(TextWriter.Null);

        Assert.Equal("the real one", result.Property);
        Assert.Contains(result.Trace, line => line.Text == "Describe failed, FormatException: no state");
    }

    [Fact]
    public void A_sweep_says_that_a_failure_does_not_repeat()
    {
        using var output = new StringWriter();
        var runs = 0;
        var toy = new Toy(run =>
        {
            if (++runs == 1)
                run.Fail("only once", "");
        });

        Assert.Equal(ExitCode.Violation, toy.RunCommandLine(["sweep", "--seeds", "1..1"], output, output));

        Assert.Contains("Seed 1 passes when it runs again", $"{output}", StringComparison.Ordinal);
    }

    [Fact]
    public void The_sweep_of_a_subclass_notices_the_real_clock_in_a_message()
    {
        var toy = new Toy(run => run.RunWithFaults(
            run.World.AddNode("a", async (node, _) => node.Send(node, DateTime.UtcNow.Ticks))));

        Assert.Contains("seed 1 failed: determinism", toy.Sweep(1).Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_runner_that_cannot_start_throws_to_the_caller_of_the_sweep()
    {
        var sweep = new Sweep(() => throw new BadImageFormatException(), new(1, 2), jobs: 2, TimeSpan.MaxValue);

        Assert.Throws<BadImageFormatException>(() => sweep.Run(progress: null));
    }

    [Fact]
    public void A_foreign_address_is_refused_with_the_right_ones()
    {
        var toy = new Toy(run => run.RunWithFaults(
            run.World.AddNode("a", platform => platform.Network.Listen("0.0.0.0:80", _ => { }))));

        Assert.Contains("Use 'a' or 'a:PORT'.", toy.ScheduleOf(1).Run().Violation, StringComparison.Ordinal);
    }

    [Fact]
    public void A_list_in_the_settings_is_shown_with_its_items() =>
        Assert.Contains(
            new Toy(_ => { }).ScheduleOf(1).Settings.Describe(),
            line => line.EndsWith(" [red, green]", StringComparison.Ordinal));

    private union Either(string, List<int>);

    private sealed record Wrapped(Either Item);

    private sealed record ToySettings(string[] Colours) : ScenarioSettings;

    private sealed class Toy(Action<ScenarioRun> play) : Scenario<ToySettings>
    {
        protected override ToySettings Draw(IDecisions choose) => new(["red", "green"]) { Faults = new() };

        protected override void Run(ScenarioRun run, ToySettings settings) => play(run);
    }
}
