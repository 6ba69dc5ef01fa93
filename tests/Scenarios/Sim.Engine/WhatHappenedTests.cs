using System.Text.RegularExpressions;
using RaftKv.Client;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Debugging;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Reports;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.Timelines;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Sim.Engine;

/// <summary>Reduced schedules, reports and the debugger say what happened in a run.</summary>
public sealed class WhatHappenedTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void A_shutdown_and_a_transfer_are_named_in_the_schedule()
    {
        var schedule = Clusters.ScheduleOf(3, Benchmarks.Plain, drawn => drawn with
        {
            Faults = drawn.Faults with { Duration = TimeSpan.FromSeconds(5) },
            ClusterFaults = drawn.ClusterFaults with { TransferEvery = TimeSpan.FromMilliseconds(100) },
        });

        var texts = IncidentsOf(schedule);

        Assert.Contains(texts, text => Regex.IsMatch(text, @"^n\d is told to shut down; .*: the process has exited"));
        Assert.Contains(texts, text => text.Contains("hand over its leadership", StringComparison.Ordinal));
        Assert.DoesNotContain(texts, text => text.StartsWith("Crash: nothing", StringComparison.Ordinal));
    }

    [Fact]
    public void A_crash_is_named_even_if_another_incident_begins_in_the_middle_of_its_own()
    {
        var scenario = new Scripted(run =>
        {
            var node = Started(run, "a");
            var inner = new Once(run.World, lane: 1, () => { });
            run.Inject([new Once(run.World, lane: 0, () =>
            {
                inner.Start();
                node.Crash(isPowerLoss: false);
            })]);
        });

        Assert.Equal("a: the process died", IncidentsOf(scenario.ScheduleOf(1))[0]);
    }

    [Fact]
    public void A_crash_after_a_violation_that_is_found_later_is_named()
    {
        var scenario = new Scripted(run =>
        {
            var node = Started(run, "a");
            run.World.RunFor(TimeSpan.FromSeconds(1));
            run.Inject([new Once(run.World, lane: 0, () => node.Crash(isPowerLoss: true))]);
            run.World.Scheduler.FailEarlier(1, new InvariantViolationException("late", "found at the end"));
        });

        Assert.Equal(["a: the power failed"], IncidentsOf(scenario.ScheduleOf(1)));
    }

    [Fact]
    public void A_read_of_a_failed_write_names_that_write()
    {
        var scenario = new Scripted(run =>
        {
            var history = new RaftKv.Sim.Checks.CheckedHistory(run);
            var put = new ClerkOperation(1, KvRequest.Put("x", "1"u8.ToArray()));
            var get = new ClerkOperation(1, KvRequest.Get("x"));
            var writer = history.ObserverOf(1, null!);
            writer.Invoked(put);
            writer.Failed(put, "timed out");
            var reader = history.ObserverOf(2, null!);
            reader.Invoked(get);
            reader.Completed(get, new KvResult(KvStatus.Ok, "1"u8.ToArray()));
            history.Judge();
        });

        Assert.Matches(
            "a write that was reported as failed took effect: client 1 put x = \"1\", .*; client 2 read \"1\" from x",
            scenario.ScheduleOf(1).Run().Violation);
    }

    [Fact]
    public void The_picture_marks_the_operations_of_Clerks_that_contradict_each_other()
    {
        var scenario = new Scripted(run =>
        {
            var history = new RaftKv.Sim.Checks.CheckedHistory(run);
            var observer = history.ObserverOf(1, null!);
            KvRequest[] requests = [KvRequest.Get("y"), KvRequest.Put("x", "1"u8.ToArray()), KvRequest.Get("x")];
            foreach (var operation in requests.Select((request, number) => new ClerkOperation(number + 5, request)))
            {
                observer.Invoked(operation);
                observer.Completed(operation, new KvResult(KvStatus.Ok) { Revision = operation.Number });
            }

            history.Judge();
        });

        var operations = Timeline.Of(scenario.ScheduleOf(1).Run(TextWriter.Null)).Operations;

        Assert.Equal(["c1.6", "c1.7"], operations.Where(each => each.IsWrong).Select(each => each.Text[..4]));
    }

    [Fact]
    public void A_report_shows_the_lost_entry_above_the_picture()
    {
        NodeLogEntry first = new(1, 1, "start"), lost = new(2, 1, "x = 1"), other = new(2, 2, "y = 2");
        var scenario = new Scripted(run =>
        {
            Show("a", new("Leader", 1) { Log = [first, lost], Commit = 2 });
            Show("b", new("Leader", 2) { Log = [first, other] });
            Show("c", new("Follower", 2) { Log = [first] });
            run.World.RunFor(TimeSpan.FromSeconds(1));
            run.Fail("leader completeness", "b leads term 2 without the committed entry 2 of term 1");

            void Show(string name, NodeState state) => run.Describe(Started(run, name), () => state);
        });

        var above = AboveEvents(scenario);

        Assert.Contains("a committed it at 0.000000 s: x = 1 (term 1)", above, StringComparison.Ordinal);
        Assert.Contains(
            "a  has it\nb  has ANOTHER entry there: y = 2 (term 2)\nc  LACKS it: its log ends with entry 1", above,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_report_shows_the_cause_above_the_events()
    {
        var scenario = new Scripted(run =>
        {
            var dice = run.World.Decisions.Stream(Concern.Network);
            var isDoomed = false;
            var node = Started(run, "a");
            run.World.After(TimeSpan.FromSeconds(1), () => isDoomed = dice.Choose("doom", 16) == 1);
            run.World.After(TimeSpan.FromSeconds(2), () => node.Crash(isPowerLoss: false));
            run.World.RunFor(TimeSpan.FromSeconds(3));
            if (isDoomed)
                run.Fail("luck", "the dice showed 1");
        });
        var seed = Enumerable.Sequence(1UL, 500UL, 1UL)
            .First(each => scenario.ScheduleOf(each).Run().Verdict == SeedVerdict.Failed);

        Assert.Matches(@"The cause</h2>\s*<p>Event \d+ made the failure likely", AboveEvents(scenario, seed));
    }

    [Fact]
    public void The_debugger_shows_a_follower_with_the_entries_that_it_has_acknowledged()
    {
        using var output = new StringWriter();
        var commands = new StringReader(string.Concat(Enumerable.Repeat("until has entries up to\nnodes\n", 10)));

        Simulation.Run(
            Schedule.Of(3, Benchmarks.Plain), TextWriter.Null,
            prepare: world => new Debugger(world, TimeSpan.Zero, commands, output).Attach());

        var stops = Regex.Matches(
            $"{output}", @"from (n\d), [^\n]*has entries up to (\d+)[^>]*>[^>]*?\1 +runs [^\n]*durable (\d+)");
        Assert.NotEmpty(stops);
        Assert.All(stops, stop => Assert.InRange(Number(stop, 3), Number(stop, 2), int.MaxValue));

        static int Number(Match stop, int group) =>
            int.Parse(stop.Groups[group].ValueSpan, System.Globalization.CultureInfo.InvariantCulture);
    }

    [Fact]
    public void The_debugger_shows_logs_names_an_unknown_command_and_quits()
    {
        var scenario = new Scripted(run =>
        {
            var state = new NodeState("Leader", 2) { Log = [new(1, 1, "x = 1"), new(2, 2, "x = 2")], Commit = 1 };
            run.Describe(Started(run, "a"), () => state);
            run.World.After(TimeSpan.FromSeconds(1), () => { });
            run.World.After(TimeSpan.FromSeconds(2), () => { });
            run.World.RunFor(TimeSpan.FromSeconds(3));
        });
        using var output = new StringWriter { NewLine = "\n" };
        var commands = new StringReader("logs\nlgos\nquit\nnodes\n");

        scenario.ScheduleOf(1).Run(
            TextWriter.Null, prepare: world => new Debugger(world, TimeSpan.FromSeconds(1), commands, output).Attach());

        Assert.Matches("a +1 +term 1 +committed +x = 1\na +2 +term 2 +x = 2\n", $"{output}");
        Assert.Contains("'lgos' is no command", $"{output}", StringComparison.Ordinal);
        Assert.Equal("nodes", commands.ReadLine());
    }

    [Theory]
    [InlineData("replay")]
    [InlineData("minimize")]
    [InlineData("report")]
    public void A_command_says_when_a_file_records_a_violation_that_this_program_does_not_have(string command)
    {
        var file = _directory.File("small.json");
        var faulty = new Scripted(run => run.Fail("nothing is lost", "x is lost"));
        var correct = new Scripted(run =>
        {
            Started(run, "a");
            run.World.RunFor(TimeSpan.FromSeconds(1));
        });
        faulty.RunCommandLine(["minimize", "1", "-o", file], TextWriter.Null, TextWriter.Null);
        using var output = new StringWriter();

        Assert.Equal(ExitCode.Good, correct.RunCommandLine([command, file], output, output));

        Assert.Contains("records a violation of 'nothing is lost'", $"{output}", StringComparison.Ordinal);
    }

    [Fact]
    public void A_trace_begins_with_its_legend_and_has_the_settings_on_request()
    {
        var scenario = new Scripted(run => Started(run, "a"));

        Assert.StartsWith("Each line has the simulated seconds", Replay("--trace"), StringComparison.Ordinal);
        Assert.DoesNotContain("CrashEvery", Replay("--trace"), StringComparison.Ordinal);
        Assert.Contains("CrashEvery", Replay("--settings"), StringComparison.Ordinal);

        string Replay(string flag)
        {
            using var output = new StringWriter();
            Assert.NotEqual(ExitCode.WrongUsage, scenario.RunCommandLine(["replay", "1", flag], output, output));
            return $"{output}";
        }
    }

    private static SimNode Started(ScenarioRun run, string name)
    {
        var node = run.World.AddNode(name, _ => { });
        node.Start();
        return node;
    }

    private static string[] IncidentsOf(Schedule schedule)
    {
        var result = schedule.Run(TextWriter.Null, recordsIncidents: true);
        var file = ScheduleFile.Of(schedule with { Plan = result.Incidents }, result, result.Trace);
        return [.. file.Incidents!.Select(incident => incident.What)];
    }

    private string AboveEvents(Scenario scenario, ulong seed = 1)
    {
        var path = _directory.File("report.html");
        Assert.True(FailureReport.Write(scenario.ScheduleOf(seed), path));
        return File.ReadAllText(path).Split("<h2>Events</h2>")[0];
    }

    private sealed class Scripted(Action<ScenarioRun> script) : Scenario<ScenarioSettings>
    {
        protected override ScenarioSettings Draw(IDecisions choose) => new() { Faults = new() };

        protected override void Run(ScenarioRun run, ScenarioSettings settings) => script(run);
    }

    private sealed class Once(SimWorld world, int lane, Action strike)
        : FaultInjector(world, new(Concern.Crash, lane))
    {
        public override void Start() => Begin(strike);
    }
}
