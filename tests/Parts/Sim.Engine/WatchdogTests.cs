using System.Collections.Concurrent;
using System.Diagnostics;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.World;
using Xunit;
using Debugger = RaftKv.Sim.Debugging.Debugger;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>Seeds in which an event does not end. Each loop ends with its test.</summary>
public sealed class WatchdogTests : IDisposable
{
    private const string Place = "event 2 at 2.0000000 s on directory has not ended";

    private static readonly TimeSpan _limit = TimeSpan.FromMilliseconds(500);

    private readonly StringWriter _output = new();
    private volatile bool _hasEnded;

    public void Dispose()
    {
        _hasEnded = true;
        _output.Dispose();
    }

    [Theory]
    [InlineData("sweep --seeds 1..50 --jobs 1", "FAILED: 1 of 3 seeds")]
    [InlineData("replay 3 --trace --json", "(?s)directory +start.*\"verdict\":\"failed\"")]
    [InlineData("minimize 3", "use Scenario.CpuLimit")]
    public void A_command_names_the_stuck_event_and_fails(string command, string expected)
    {
        var scenario = new Lookup(Spin) { CpuLimit = _limit, CommandPrefix = "sim" };

        var exitCode = scenario.RunCommandLine(command.Split(' '), _output, _output);

        Assert.Matches($@"seed 3 failed: every event ends: {Place}.*\s+sim debug 3 --event 2\s", $"{_output}");
        Assert.Matches(expected, $"{_output}");
        Assert.Equal(ExitCode.Violation, exitCode);
    }

    [Fact]
    public void The_debugger_stops_just_before_that_event()
    {
        var scenario = new Lookup(() => _output.Write("the event"));

        scenario.ScheduleOf(3).Run(
            prepare: world => new Debugger(world, TimeSpan.Zero, TextReader.Null, _output, firstEvent: 2).Attach());

        Assert.Equal("1.0000000 s> the event", $"{_output}");
    }

    [Theory]
    [InlineData("quit", false)]
    [InlineData("", false)]
    [InlineData("run", true)]
    public void A_user_can_leave_the_debugger_without_that_event(string input, bool runsEvent)
    {
        var hasRun = false;
        using var commands = new StringReader(input);

        new Lookup(() => hasRun = true).ScheduleOf(3).Run(prepare: world =>
            new Debugger(world, TimeSpan.Zero, commands, _output, firstEvent: 2) { MayBeStuck = true }.Attach());

        Assert.Equal(runsEvent, hasRun);
    }

    [Fact]
    public void A_slow_event_of_a_user_is_named_and_may_still_end()
    {
        var scenario = new Lookup(Spin) { Watchdog = new() { WarnsAfter = _limit, Warn = Release } };

        Assert.Equal(SeedVerdict.Passed, scenario.ScheduleOf(3).Run().Verdict);
        Assert.Matches($"^warning: seed 3 may be stuck: {Place}", $"{_output}");

        void Release(string warning)
        {
            _output.Write(warning);
            _hasEnded = true;
        }
    }

    [Fact]
    public void After_the_time_limit_a_slow_event_gets_no_further_time()
    {
        var warnings = new ConcurrentQueue<string>();
        var scenario = new Lookup(Spin) { Watchdog = new() { WarnsAfter = _limit, Warn = warnings.Enqueue } };

        var exitCode = scenario.RunCommandLine(["report", "3", "--time-limit", "0.001"], _output, _output);

        Assert.Equal(ExitCode.Violation, exitCode);
        Assert.Matches(Place, $"{_output}");
        Assert.Empty(warnings);
    }

    [Fact]
    public void An_event_that_waits_for_ever_fails_too()
    {
        var scenario = new Lookup(() => SpinWait.SpinUntil(() => _hasEnded)) { CpuLimit = _limit / 5 };

        Assert.Equal(SeedVerdict.Failed, Assert.Throws<StuckException>(() => scenario.ScheduleOf(3).Run()).Verdict);
    }

    [Fact]
    public void The_stack_names_the_seed_for_the_report_of_an_overflow()
    {
        new Lookup(() => _output.Write(new StackTrace())).ScheduleOf(3).Run();

        Assert.Contains("seed 3(", $"{_output}", StringComparison.Ordinal);
    }

    [Fact]
    public void A_limit_must_be_positive() =>
        Assert.Throws<ArgumentOutOfRangeException>(() => new Lookup(Spin) { CpuLimit = TimeSpan.Zero });

    [Theory]
    [InlineData(1, 250, 1000)]
    [InlineData(1, 10, 40)] // The machine is busy.
    [InlineData(5, 250, 200)] // There are more jobs than processors.
    [InlineData(1, 60_000, 1000)] // Other threads compute, or a poll comes late.
    public void A_run_is_charged_its_share_of_the_CPU_until_it_advances(int runs, int cpuPerPollMs, int chargedMs)
    {
        var stall = new StallTimer();

        for (var poll = 0; poll <= 4; poll++)
            stall.Poll(progress: 7, runs, TimeSpan.FromMilliseconds(poll * cpuPerPollMs));
        Assert.Equal(chargedMs, stall.Cpu.TotalMilliseconds);

        stall.Poll(progress: 8, runs, TimeSpan.FromHours(1));
        Assert.Equal((TimeSpan.Zero, TimeSpan.Zero), (stall.Cpu, stall.Waited));
    }

    private void Spin()
    {
        while (!_hasEnded)
            Thread.SpinWait(100);
    }

    /// <summary>In seed 3, a timer of the only host runs some code after two seconds.</summary>
    private sealed class Lookup(Action code) : Scenario<ScenarioSettings>
    {
        protected override ScenarioSettings Draw(IDecisions choose) => new() { Faults = new() };

        protected override void Run(ScenarioRun run, ScenarioSettings settings)
        {
            var due = run.Seed == 3 ? TimeSpan.FromSeconds(2) : Timeout.InfiniteTimeSpan;
            var host = run.World.AddNode(
                "directory", platform => platform.Time.CreateTimer(_ => code(), null, due, Timeout.InfiniteTimeSpan));
            host.Start();
            run.World.After(TimeSpan.FromSeconds(1), () => { });
            run.World.RunFor(TimeSpan.FromSeconds(3));
        }
    }
}
