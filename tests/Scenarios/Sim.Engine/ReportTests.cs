using System.Text.Json;
using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Reports;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Timelines;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Sim.Engine;

/// <summary>The content of a report, and its time limit.</summary>
public sealed class ReportTests : IDisposable
{
    /// <summary>The failure with its incidents, the check of the reduced schedule, and the trace.</summary>
    private const int RunsWithoutSearch = 3;

    private readonly TemporaryDirectory _directory = new();
    private readonly Counter _scenario = new();

    private string Page => _directory.File("report.html");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void The_time_limit_ends_every_search_and_the_page_says_so()
    {
        using var output = new StringWriter();

        Assert.True(FailureReport.Write(_scenario.ScheduleOf(1), Page, timeLimit: TimeSpan.Zero));

        Assert.Equal(RunsWithoutSearch, _scenario.Runs);
        Assert.All(
            ["may not need all of them", "before all settings", "before the search for the deciding", "--time-limit"],
            text => Assert.Contains(text, File.ReadAllText(Page), StringComparison.Ordinal));
        Assert.Equal(
            ExitCode.WrongUsage, _scenario.RunCommandLine(["report", "1", "--time-limit", "0"], output, output));
    }

    [Fact]
    public void A_report_can_be_stopped_after_any_run_and_exists_during_its_searches()
    {
        Assert.True(FailureReport.Write(_scenario.ScheduleOf(1), Page));
        var all = _scenario.Runs;
        Assert.DoesNotContain("ran out", File.ReadAllText(Page), StringComparison.Ordinal);

        for (var last = 1; last < all; last = (last * 2) + 1)
        {
            var (scenario, existed) = (new Counter(), false);
            File.Delete(Page);

            FailureReport.Write(scenario.ScheduleOf(1), Page, isInterrupted: () =>
            {
                existed = File.Exists(Page);
                return scenario.Runs >= last;
            });

            Assert.True(existed);
            Assert.InRange(scenario.Runs, last, last + RunsWithoutSearch - 1);
            Assert.Contains("search for longer", File.ReadAllText(Page), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_short_report_opens_at_its_first_incident_and_shows_the_stack_between_picture_and_events()
    {
        FailureReport.Write(_scenario.ScheduleOf(1), Page);

        var page = File.ReadAllText(Page);
        var plan = ScheduleFile.Read(Path.ChangeExtension(Page, ".json"), _scenario).Schedule.Plan!;
        using var data = JsonDocument.Parse(Regex.Match(page, "id=\"data\">(.*)</script>").Groups[1].Value);
        Assert.Equal(3, plan.Count);
        Assert.Equal(Timeline.Micros(plan[0].AtTicks), data.RootElement.GetProperty("opensAt").GetInt64());
        Assert.Matches(
            @"<svg id=""view""[\s\S]*<pre>System.OverflowException: &lt;b&gt;three\n +at .*Counter[\s\S]*<h2>Events",
            page);
    }

    [Fact]
    public void The_picture_ends_at_the_failure_even_if_no_line_of_the_trace_is_there()
    {
        var result = _scenario.ScheduleOf(1).Run(TextWriter.Null);

        var timeline = Timeline.Of(result with { Trace = [.. result.Trace.Take(1)] });

        Assert.Equal(Timeline.Micros(result.FailedAtTicks!.Value), timeline.End);
    }

    [Fact]
    public void The_logs_say_what_each_entry_contains()
    {
        var logs = Timeline.Of(Clusters.Small(1).Run(TextWriter.Null)).Logs;
        string[] texts = [.. logs.SelectMany(change => change.Entries).Select(entry => entry.Text)];

        Assert.Contains(texts, text => text.StartsWith("Put of 'fresh' with ", StringComparison.Ordinal));
        Assert.StartsWith("members (n1", texts[0], StringComparison.Ordinal);
        Assert.Contains("empty, begins the term", texts);
    }

    [Fact]
    public void A_change_of_a_log_has_only_the_new_entries()
    {
        NodeLogEntry first = new(1, 1, "a"), second = new(2, 1, "b"), other = new(2, 2, "c");

        var changes = TimelineLogs.Of(
            [State(0, first), State(0, first, second), State(1, first, second), State(1, first, other), State(9)]);

        Assert.Equal(
            ["1..1 a", "1..2 b", "1..2 c", "10..9 "],
            changes.Select(each => $"{each.First}..{each.Last} {string.Concat(each.Entries.Select(one => one.Text))}"));

        static Timeline.State State(long commit, params NodeLogEntry[] log) => new(0, 0, "Leader", 1, commit, "", log);
    }

    [Fact]
    public void A_diagram_keeps_names_and_texts_from_being_syntax()
    {
        var timeline = Timeline.Of(_scenario.ScheduleOf(1).Run(TextWriter.Null));

        var diagram = Mermaid.Of(timeline with { Violation = $"<b>a;{new string('x', 154)}😀" });

        Assert.Contains("participant host_0 as end\n", diagram, StringComparison.Ordinal);
        Assert.EndsWith($": ‹b>a,{new string('x', 154)}…\n", diagram, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_report_lists_only_the_messages_that_were_on_their_way(bool isFoundLater)
    {
        FailureReport.Write(new Letters(isFoundLater).ScheduleOf(1), Page, timeLimit: TimeSpan.Zero);

        var section = Regex.Match(File.ReadAllText(Page), @"<h2>Messages in flight[\s\S]*?<pre>([\s\S]*?)</pre>");
        Assert.Equal("1.000000 s  a → b  &lt;second&gt;", section.Groups[1].Value.Trim());
    }

    [Fact]
    public void The_messages_in_flight_include_those_of_connections()
    {
        var calm = Clusters.ScheduleOf(1, Clusters.SmallSettings, drawn => drawn with
        {
            Faults = new() { Duration = drawn.Faults.Duration, TimeScale = drawn.ElectionTimeout },
        });

        var result = (calm with { Until = "append entr" }).Run(TextWriter.Null);

        // The first follower has got the leader's entry, and the second has not.
        var first = result.Trace.First(line => line.Text.Contains("append entr", StringComparison.Ordinal));
        var other = Assert.Single(result.InFlight, line => line.Text.Contains("append entr", StringComparison.Ordinal));
        Assert.NotEqual(first.Node, other.Node);
        Assert.Equal(first.SentTicks, other.TimeTicks);
    }

    [Fact]
    public void An_incident_says_which_change_of_a_member_it_was()
    {
        var schedules = Enumerable.Sequence(1UL, 1000UL, 1UL).Select(seed => Schedule.Of(seed))
            .Where(schedule => schedule.Configuration.Operations is { ChangesMembers: true });

        var incidents = schedules.SelectMany(schedule => schedule.Run(TextWriter.Null).Trace)
            .Where(line => line.Incident is not null);

        Assert.Contains(incidents, line => Regex.IsMatch(line.Text, @"^c\d\.\d+ change a member: \w+ n\d"));
    }

    /// <summary>Sends a message each second, and fails while the second one travels.</summary>
    private sealed class Letters(bool isFoundLater) : Scenario<CounterSettings>
    {
        protected override CounterSettings Draw(IDecisions choose) => new(Limit: 0) { Faults = new() };

        protected override void Run(ScenarioRun run, CounterSettings settings)
        {
            var sender = run.World.AddNode("a", _ => { });
            var receiver = run.World.AddNode("b", _ => { });
            receiver.MessageHandler = (_, _) => { };
            sender.Start();
            receiver.Start();
            var failsAt = TimeSpan.FromSeconds(1) + TimeSpan.FromTicks(1);
            if (!isFoundLater)
                run.World.After(failsAt, () => run.Fail("letters arrive", "one is late"));
            foreach (var text in (string[])["first", "<second>", "third"])
            {
                sender.Post(() => sender.Send(receiver, text));
                run.World.RunFor(TimeSpan.FromSeconds(1));
            }

            if (isFoundLater)
                run.World.Scheduler.FailEarlier(failsAt.Ticks, new TimeoutException());
        }
    }

    private sealed record CounterSettings(int Limit) : ScenarioSettings;

    /// <summary>Throws at its third operation.</summary>
    private sealed class Counter : Scenario<CounterSettings>
    {
        public int Runs { get; private set; }

        protected override IEnumerable<Func<CounterSettings, CounterSettings>> Simplifications =>
            [old => old with { Limit = int.MaxValue }];

        protected override CounterSettings Draw(IDecisions choose) => new(Limit: 3) { Faults = new() };

        protected override void Run(ScenarioRun run, CounterSettings settings)
        {
            Runs++;
            var (node, count) = (run.World.AddNode("end", _ => { }), 0);
            run.Repeat("count", node, TimeSpan.FromMilliseconds(100), (_, _) =>
                ++count == settings.Limit ? throw new OverflowException("<b>three") : Task.CompletedTask);
            run.RunWithFaults(node);
        }
    }
}
