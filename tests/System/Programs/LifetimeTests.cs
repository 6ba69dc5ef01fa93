using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>How a simulated process ends, and what it leaves to the next one.</summary>
public sealed class LifetimeTests(SharedWorkers workers) : IClassFixture<SharedWorkers>
{
    [ProgramTheory]
    [InlineData("host", "stopped in order")]
    [InlineData("disposes", "exits with code 143")]
    [InlineData("hangs", "has not stopped, and gets SIGKILL")]
    public void A_server_that_SIGTERM_or_the_kill_ends_starts_again(string way, string line)
    {
        var result = FirstWithSigterm(way);

        Assert.Null(result.Violation);
        var after = result.Trace.SkipWhile(each => !each.Text.Contains(line, StringComparison.Ordinal));
        Assert.Contains(after, each => each.Kind == TraceKind.Start);
    }

    [ProgramTheory]
    [InlineData("throws", "the queue is dropped")]
    [InlineData("fails", "exit code 3")]
    public void An_exception_or_another_exit_code_after_SIGTERM_fails_the_seed(string way, string violation) =>
        Assert.Contains(violation, FirstWithSigterm(way).Violation, StringComparison.Ordinal);

    [ProgramFact]
    public void Stops_are_on_by_default_and_change_no_other_fault_of_a_seed()
    {
        var usual = new ProgramOptions();
        var seeds = Enumerable.Sequence(1UL, 50UL, 1UL).ToArray();
        var faults = seeds.Select(seed => usual.ScheduleOf(seed).Settings.Faults).ToArray();

        Assert.Contains(faults, each => each.StopEvery > TimeSpan.Zero);
        Assert.Equal(
            faults.Select(each => each with { StopEvery = default }),
            seeds.Select(seed => (usual with { Faults = FaultKinds.All }).ScheduleOf(seed).Settings.Faults));
    }

    [ProgramFact]
    public void Each_process_has_its_own_exit_code_and_that_of_a_main_without_a_result_counts()
    {
        var options = OrdinaryPrograms.Options("exit-code", FaultKinds.None) with
        {
            Nodes = 1,
            ClientMethod = new("RaftKv.Programs.Lifetime", "SetExitCodeAsync"),
        };

        Assert.All(workers.Trace(options, seeds: 2), result =>
        {
            Assert.Equal(["exit code 0"], result.Lines(TraceKind.Output));
            Assert.Contains("it has ended with exit code 3", result.Violation, StringComparison.Ordinal);
            // The cleanup after the run must not look like the cause.
            Assert.Equal(TraceKind.Failure, result.Trace.Last().Kind);
        });
    }

    [ProgramFact]
    public void No_setting_of_the_framework_reaches_the_next_seed()
    {
        var options = OrdinaryPrograms.Options("settings", FaultKinds.None, withClient: false) with { Nodes = 1 };

        var results = workers.Trace(options, seeds: 2).ToArray();

        Assert.All(results, result => Assert.Null(result.Violation));
        Assert.Contains("System.Environment.ExitCode: 0", results[0].Lines(TraceKind.Output));
        Assert.Empty(results[1].Lines(TraceKind.Output).Except(results[0].Lines(TraceKind.Output)));
        Assert.Equal(results[0].Lines(TraceKind.Output), results[1].Lines(TraceKind.Output));
    }

    private SeedResult FirstWithSigterm(string way)
    {
        var options = OrdinaryPrograms.Options("stops", FaultKinds.Stops, withClient: false) with
        {
            Nodes = 2,
            Arguments = $"stops {{i}} {{n}} {way}",
        };
        return workers.Trace(options, seeds: 20).First(
            result => result.Lines(TraceKind.Fault).Any(line => line.Contains("SIGTERM", StringComparison.Ordinal)));
    }
}
