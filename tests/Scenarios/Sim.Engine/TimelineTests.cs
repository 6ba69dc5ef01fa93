using System.Text;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Causes;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.Reports;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Timelines;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Sim.Engine;

public sealed class TimelineTests
{
    private static readonly SeedResult _result =
        Simulation.Run(Schedule.Of(3, Clusters.General), TextWriter.Null);

    private readonly Timeline _timeline = Timeline.Of(_result);

    [Fact]
    public void Every_message_has_a_sender_a_receiver_and_a_latency()
    {
        Assert.NotEmpty(_timeline.Messages);
        Assert.NotEmpty(_timeline.Undelivered);
        Assert.All(_timeline.Messages.Concat(_timeline.Undelivered), message =>
        {
            Assert.InRange(message.From, 0, _timeline.Lanes.Count - 1);
            Assert.InRange(message.To, 0, _timeline.Lanes.Count - 1);
            Assert.InRange(message.Sent, 0, message.Arrived);
        });
    }

    [Fact]
    public void Each_kind_of_message_has_its_colour()
    {
        Assert.All(SampleMessages.All(), message => Assert.Equal(
            message.Kind switch
            {
                MessageKind.RequestVote or MessageKind.VoteReply or MessageKind.PreVote or MessageKind.PreVoteReply
                    or MessageKind.TimeoutNow => "vote",
                MessageKind.AppendEntries or MessageKind.AppendReply => "append",
                MessageKind.InstallSnapshot or MessageKind.SnapshotReply => "snapshot",
                MessageKind.ReadIndex or MessageKind.ReadIndexReply => "read",
                _ => "beat",
            },
            _result.Vocabulary.KindOf($"{message}")));
        Assert.Equal("beat", _result.Vocabulary.KindOf($"{default(AppendEntries)}"));
        Assert.Equal("vote", _result.Vocabulary.KindOf($"term 3 #4 {default(VoteReply)}"));
        Assert.Equal(
            "append", _result.Vocabulary.KindOf($"{new AppendReply(Accepted: true, new LogIndex(5), default)}"));
        var kinds = _timeline.Messages.Select(message => message.Kind).ToHashSet();
        Assert.Superset(new HashSet<string> { "append", "beat", "client", "vote" }, kinds);
        var page = TimelinePage.Of(_timeline);
        Assert.All(
            kinds.Union(["snapshot", "read"]),
            kind => Assert.Contains($".message.{kind}{{", page, StringComparison.Ordinal));
    }

    [Fact]
    public void An_answer_that_says_nothing_new_counts_as_a_heartbeat()
    {
        var answers = _timeline.Messages.Where(each => each.Text.Contains("has entries", StringComparison.Ordinal))
            .GroupBy(each => (each.From, each.To, _result.Vocabulary.WithoutCounters(each.Text))).ToArray();

        Assert.Contains(answers, same => same.Count() > 1);
        Assert.All(answers, same => Assert.Equal(
            ["append", .. same.Skip(1).Select(_ => "beat")], same.Select(each => each.Kind)));
    }

    [Fact]
    public void Operations_end_after_they_began_and_leaders_are_shown()
    {
        Assert.Contains(_timeline.Operations, operation => operation.Outcome == "done");
        Assert.All(_timeline.Operations, operation => Assert.InRange(operation.To, operation.From, _timeline.End));
        Assert.Contains(_timeline.States, state => state.Role == nameof(Role.Leader));
    }

    [Fact]
    public void A_crash_lasts_until_the_start_and_a_partition_until_it_heals()
    {
        var schedule = Clusters.ScheduleOf(1, Clusters.SmallSettings, small => small with
        {
            Faults = small.Faults with { Duration = small.ElectionTimeout * 100 },
            ClusterFaults = new() { LeaderFaultPercent = 50 },
        });

        var spans = Timeline.Of(schedule.Run(TextWriter.Null)).Spans;

        foreach (var what in new[] { "down", "paused", "cut off", "partition" })
            Assert.Contains(spans, span => span.What == what && span.To > span.From);
    }

    [Fact]
    public void The_page_is_self_contained_and_smaller_than_a_megabyte()
    {
        var page = TimelinePage.Of(_timeline with
        {
            Messages = [.. Enumerable.Repeat(_timeline.Messages, 60).SelectMany(messages => messages)],
            Violation = "</script><b>not markup</b>",
        });

        Assert.InRange(Encoding.UTF8.GetByteCount(page), 10_000, 1_000_000);
        Assert.DoesNotContain("src=", page, StringComparison.Ordinal);
        Assert.DoesNotContain("href=", page, StringComparison.Ordinal);
        Assert.DoesNotContain("<b>not markup", page, StringComparison.Ordinal);
    }

    [Fact]
    public void A_page_with_too_many_changes_of_state_shows_the_end_of_the_run_and_says_so()
    {
        var page = TimelinePage.Of(_timeline with
        {
            States = [.. _timeline.States.SelectMany(state => Enumerable.Repeat(state, 200))],
            Spans = [new(0, 1, 2, "paused", "the first incident")],
            Undelivered = [new(0, 1, 1, 1, Timeline.Message.Lost, "the needed loss")],
            DecisiveTimes = [1],
            Sections = [new("Long", "", [.. Enumerable.Repeat(new string('x', 100), 20_000)])],
        });

        Assert.InRange(Encoding.UTF8.GetByteCount(page), 10_000, 1_000_000);
        Assert.Matches(@"<h1>Seed 3, with details from [\d.]+ s on</h1>", page);
        Assert.Contains("the first incident", page, StringComparison.Ordinal);
        Assert.Contains("the needed loss", page, StringComparison.Ordinal);
    }

    [Fact]
    public void A_report_contains_the_smallest_schedule_of_a_failure()
    {
        var page = Path.Combine(Path.GetTempPath(), $"report-{Environment.ProcessId}", "seed.html");
        try
        {
            var brief = Clusters.Brief(3, TimeSpan.FromMilliseconds(300));
            var minimizer = Minimizer.Of(brief, HasLeader)!;
            minimizer.Run();

            FailureReport.Write(
                minimizer, CauseFinder.Of(minimizer.Smallest, HasLeader)!, page, new ReportTime(TimeSpan.FromDays(1)));

            Assert.Contains("What it takes", File.ReadAllText(page), StringComparison.Ordinal);
            Assert.Contains("<h1>Seed 3, reduced to a smaller run", File.ReadAllText(page), StringComparison.Ordinal);
            // Every future elects a leader.
            Assert.Contains("It was likely from the start.", File.ReadAllText(page), StringComparison.Ordinal);
            Assert.Contains("<svg id='curve'", File.ReadAllText(page), StringComparison.Ordinal);
            Assert.DoesNotContain("the unchanged seed", File.ReadAllText(page), StringComparison.Ordinal);
            Assert.Equal(
                minimizer.Smallest.Plan,
                ScheduleFile.Read(Path.ChangeExtension(page, ".json"), ClusterScenario.Instance).Schedule.Plan);
        }
        finally
        {
            Directory.Delete(Path.GetDirectoryName(page)!, recursive: true);
        }

        static bool HasLeader(SeedResult result) => result.Elections > 0;
    }

    [Fact]
    public void A_failure_that_no_other_future_has_was_not_likely_from_the_start()
    {
        var brief = Clusters.Brief(3, TimeSpan.FromMilliseconds(100));
        var runs = 0;
        var finder = CauseFinder.Of(brief, _ => runs++ == 0)!;

        Assert.Null(finder.Find());

        Assert.DoesNotContain("from the start", CauseText.NoDecidingEvent(finder), StringComparison.Ordinal);
    }

    [Fact]
    public void A_report_says_that_its_reduction_ran_out_of_time()
    {
        var folder = Directory.CreateTempSubdirectory();
        try
        {
            var page = Path.Combine(folder.FullName, "seed.html");
            var failing = Clusters.Small(3) with { Until = "incarnation 2" };

            Assert.True(FailureReport.Write(failing, page, timeLimit: TimeSpan.Zero));

            Assert.Contains("may not need all of them", File.ReadAllText(page), StringComparison.Ordinal);
            Assert.DoesNotContain("reduced to a smaller run", File.ReadAllText(page), StringComparison.Ordinal);
            Assert.Contains("continue the reduction", File.ReadAllText(page), StringComparison.Ordinal);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public void A_link_is_drawn_as_cut_only_while_it_is()
    {
        var world = new SimWorld(1, new WorldOptions { RecordsTrace = true });
        SimNode[] nodes = [world.AddNode("n1", _ => { }), world.AddNode("n2", _ => { })];
        var second = TimeSpan.FromSeconds(1);
        world.Scheduler.Record(null, TraceKind.CutOff, 0, 0, $"n1 is cut off");
        world.After(second, world.Heal);
        world.After(second * 2, () => world.Partition([nodes[0]], [nodes[1]]));
        world.After(second * 3, () => world.Network.Link(0, 1).IsUp = true);
        world.After(second * 4, () => world.Network.Link(1, 0).IsUp = true);
        world.RunFor(second * 9);

        var spans = TimelineSpans.Of([.. world.Trace.Lines], ["n1", "n2"], end: 9_000_000);

        Assert.Equal(
            [("cut off", 0L, 1_000_000L), ("partition", 2_000_000L, 4_000_000L)],
            spans.Select(span => (span.What, span.From, span.To)));
    }

    [Fact]
    public void A_crash_ends_a_pause()
    {
        var world = new SimWorld(1, new WorldOptions { RecordsTrace = true });
        var node = world.AddNode("n1", _ => { });
        node.Start();
        node.Pause();
        world.After(TimeSpan.FromSeconds(1), () => node.Crash(isPowerLoss: false));
        world.RunFor(TimeSpan.FromSeconds(9));

        var spans = TimelineSpans.Of([.. world.Trace.Lines], ["n1"], end: 9_000_000);

        Assert.Equal(1_000_000, spans.Single(span => span.What == "paused").To);
    }

    [Fact]
    public void A_mermaid_diagram_names_hosts_and_leaders()
    {
        var diagram = Mermaid.Of(_timeline);
        Assert.StartsWith("sequenceDiagram\n    participant n1\n", diagram, StringComparison.Ordinal);
        Assert.Contains("->>", diagram, StringComparison.Ordinal);
        Assert.DoesNotContain(';', diagram);
    }
}
