using System.Globalization;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Runtime;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>A program finds a plausible machine, which is the same in each run.</summary>
public sealed class MachineTests(SharedWorkers workers) : IClassFixture<SharedWorkers>
{
    [ProgramFact]
    public void Reflection_and_expressions_reach_the_static_fields_of_the_process() =>
        Assert.All(OrdinaryPrograms.Run(Options("reflects"), 1, 2), result => Assert.Null(result.Violation));

    [ProgramFact]
    public void Questions_about_the_machine_get_simulated_answers()
    {
        Environment.SetEnvironmentVariable("OF_THE_REAL_SHELL", "real");
        Assert.All(OrdinaryPrograms.Run(Options("probes"), 1, 2), result => Assert.Null(result.Violation));
    }

    [ProgramFact]
    public void Hash_codes_listeners_and_numbers_do_not_depend_on_earlier_seeds()
    {
        using var twice = new TwiceRunner(PrivateRuntime.Prepare(), Options("prints"));
        Assert.Null(twice.Run(1).Violation);
        Assert.Null(twice.Run(2).Violation);
    }

    [ProgramFact]
    public void Threads_change_at_the_same_places_in_the_first_seed_of_a_worker()
    {
        var options = Options("prints") with { Faults = FaultKinds.Threads };
        var seed = (ulong)Enumerable.Range(1, 20)
            .First(each => options.ScheduleOf((ulong)each).Settings.Faults.SwitchesThreads);
        var results = OrdinaryPrograms.Run(options, seed, seed);
        Assert.Null(results[0].Violation);
        Assert.Equal(results[0].TraceHash, results[1].TraceHash);
    }

    [ProgramFact]
    public void Two_runs_that_differ_show_the_first_different_bytes()
    {
        using var twice = new TwiceRunner(PrivateRuntime.Prepare(), Options("sends-remembered") with { Nodes = 1 });
        Assert.Null(twice.Run(1).Violation);
        Assert.Matches(" 1 .* sends 916 bytes.* id=again\n 2 .* sends 916 bytes.* id=first", twice.Run(2).Violation);
    }

    [ProgramFact]
    public void Two_runs_that_differ_only_in_a_timer_show_who_has_set_it()
    {
        using var twice = new TwiceRunner(PrivateRuntime.Prepare(), Options("times-remembered") with { Nodes = 1 });
        Assert.Null(twice.Run(1).Violation);
        Assert.Matches("(?s) 1 .* timer in 20 ms.*SetRememberedTimer.* 2 .* timer in 10 ms", twice.Run(2).Violation);
    }

    [ProgramFact]
    public void Identifiers_of_transactions_and_mails_do_not_depend_on_earlier_seeds()
    {
        var options = Options("identifiers");

        var first = workers.Trace(options, seeds: 1).Single();
        var second = workers.Trace(options, seeds: 1).Single();

        Assert.Null(first.Violation);
        Assert.Equal(first.Lines(TraceKind.Output), second.Lines(TraceKind.Output));
    }

    [ProgramFact]
    public void Other_hosts_do_not_reach_a_server_on_localhost()
    {
        var violation = workers.Run(Options("localhost"), 1).Single().Violation;
        Assert.Matches("Connection refused.* on node2", violation);
        Assert.Contains("node1 listens at port 5000 only on localhost", violation, StringComparison.Ordinal);
    }

    [ProgramFact]
    public void A_program_may_end_itself_if_the_test_says_so()
    {
        var options = Options("ends-twice") with { Nodes = 1 };
        Assert.Contains("--restarts", workers.Run(options, 1).Single().Violation, StringComparison.Ordinal);

        var result = workers.Trace(options with { Restarts = true }, seeds: 1).Single();

        Assert.Null(result.Violation);
        Assert.Single(result.Trace, line => line.Text == "the third life");
    }

    [ProgramFact]
    public void Most_clock_jumps_are_small_and_the_repair_undoes_all()
    {
        var date = new DateTimeOffset(2031, 5, 6, 7, 8, 9, TimeSpan.Zero);
        var options = Options("dates") with { Faults = FaultKinds.Clocks, Date = date, Duration = new(0, 0, 10) };
        var lines = workers.Trace(options, seeds: 20).SelectMany(result => result.Trace).ToArray();

        var end = options.Duration.Ticks;
        var jumps = lines.Where(line => line.TimeTicks < end && line.Text.StartsWith("wall", StringComparison.Ordinal))
            .Select(line => Math.Abs(line.First)).ToArray();
        var small = jumps.Count(ticks => ticks <= TimeSpan.TicksPerSecond);
        Assert.InRange(small, (jumps.Length / 2) + 1, jumps.Length - 1);
        var readings = lines.Where(line => line.Kind == TraceKind.Output && line.TimeTicks > end).ToArray();
        Assert.NotEmpty(readings);
        Assert.All(readings, line => Assert.Equal(
            date.AddTicks(line.TimeTicks), DateTimeOffset.Parse(line.Text, CultureInfo.InvariantCulture)));
    }

    [ProgramFact]
    public void A_saved_schedule_keeps_its_date()
    {
        using var directory = new TemporaryDirectory();
        var options = Options("dates");
        var result = workers.Trace(options, seeds: 1).Single();
        ScheduleFile.Of(options.ScheduleOf(1), result, []).Write(directory.File("seed.json"));

        var saved = ScheduleFile.Read(directory.File("seed.json"), ClusterScenario.Instance).Programs!;
        var released = ScheduleFile.Read(
            ReleasedSchedules.PathOf("program.json", "779ffae"), ClusterScenario.Instance).Programs!;

        Assert.StartsWith("2026-12-31T12:00:00", result.Trace.First(line => line.Kind == TraceKind.Output).Text);
        Assert.Equal(ProgramOptions.DefaultDate, saved.Date);
        Assert.Equal(2000, released.Date?.Year);
    }

    [ProgramTheory]
    [InlineData("all,-stops", FaultKinds.All, null)]
    [InlineData("all,-clocks", FaultNames.Usual & ~FaultKinds.Clocks, null)]
    [InlineData("-power,all,fsync,-disks", (FaultNames.Usual | FaultKinds.Flushes) & ~FaultKinds.PowerLosses
        & ~FaultKinds.Disks, null)]
    [InlineData("-clocks", FaultKinds.None, "as in all,-clocks")]
    [InlineData("all,-clock", FaultNames.Usual, "no kind 'clock'")]
    public void A_minus_takes_a_kind_of_fault_away(string text, FaultKinds expected, string? problem)
    {
        var problems = new List<string>();
        Assert.Equal(expected, FaultNames.Parse(text, problems.Add));
        Assert.Equal(problem is null ? 0 : 1, problems.Count);
        Assert.All(problems, each => Assert.Contains(problem!, each, StringComparison.Ordinal));
    }

    private static ProgramOptions Options(string name) =>
        OrdinaryPrograms.Options(name, FaultKinds.None, withClient: false) with { Nodes = 2 };
}
