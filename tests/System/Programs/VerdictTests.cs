using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Runtime;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>A seed fails for what would wake an engineer on call, and for nothing else.</summary>
public sealed class VerdictTests(SharedWorkers workers) : IClassFixture<SharedWorkers>
{
    [ProgramTheory]
    [InlineData("throws", "InvalidOperationException: a bug in the worker")]
    [InlineData("times-out", "TaskCanceledException: no answer")]
    public void The_exception_of_a_background_service_fails_the_seed_with_its_stack(string way, string exception)
    {
        var result = workers.Run(Worker(way), 1).Single();

        Assert.StartsWith($"no unhandled exception: {exception}", result.Violation, StringComparison.Ordinal);
        Assert.Contains("at RaftKv.Programs.Workers.Worker.ExecuteAsync", result.Stack, StringComparison.Ordinal);
    }

    [ProgramFact]
    public void A_host_that_ignores_such_exceptions_goes_on()
    {
        var result = workers.Trace(Worker("ignored"), seeds: 1).Single();

        Assert.Null(result.Violation);
        Assert.Empty(result.Lines(TraceKind.Exit));
    }

    [ProgramTheory]
    [InlineData("waits", "exits with code 0")]
    [InlineData("starts-slowly", "TaskCanceledException")]
    public void The_cancellation_that_SIGTERM_causes_is_no_failure(string way, string end)
    {
        var result = workers.Trace(Worker(way) with { Faults = FaultKinds.Stops }, seeds: 20)
            .First(each => each.Lines(TraceKind.Exit).Any());

        Assert.Null(result.Violation);
        Assert.Contains(end, result.Lines(TraceKind.Exit).First(), StringComparison.Ordinal);
        Assert.NotEmpty(result.Lines(TraceKind.Start).Skip(1));
    }

    [ProgramFact]
    public void A_host_may_miss_its_broker_however_long_its_start_takes()
    {
        var result = workers.Trace(Worker("joins") with { Services = [SmallSystems.Bus] }, seeds: 1).Single();

        Assert.Null(result.Violation);
        Assert.Contains("SocketException", result.Lines(TraceKind.Exit).First(), StringComparison.Ordinal);
    }

    [ProgramTheory]
    [InlineData("throws 0")]
    [InlineData("throws 1")]
    [InlineData("constructor 0")]
    [InlineData("migration 0")]
    public void A_failed_start_fails_the_seed_although_Main_catches_it(string way)
    {
        var result = workers.Run(Alone("guarded", way), 1).Single();

        Assert.Matches("^no unhandled exception: .*a bug in the start.*\nNote: node1 could not", result.Violation);
        Assert.Contains("at RaftKv.Programs.GuardedMain", result.Stack, StringComparison.Ordinal);
    }

    [ProgramTheory]
    [InlineData("retries 0")]
    [InlineData("job 0")]
    public void A_program_that_handles_the_failure_may_end(string way)
    {
        var result = workers.Trace(Alone("guarded", way), seeds: 1).Single();

        Assert.Null(result.Violation);
        Assert.Equal(["exits with code 0"], result.Lines(TraceKind.Exit));
    }

    [ProgramTheory]
    [InlineData("starts-slowly 1", 1)]
    [InlineData("cancels-its-stop 1", 1)]
    [InlineData("retries-late 1", ProcessSignals.Terminated)]
    public void SIGTERM_excuses_what_Main_catches(string way, int code)
    {
        var result = workers.Trace(Alone("guarded", way) with { Faults = FaultKinds.Stops }, seeds: 20)
            .First(each => each.Lines(TraceKind.Exit).Any());

        Assert.Null(result.Violation);
        Assert.Equal($"exits with code {code}", result.Lines(TraceKind.Exit).First());
        Assert.NotEmpty(result.Lines(TraceKind.Start).Skip(1));
    }

    [ProgramFact]
    public void A_missing_broker_excuses_what_Main_catches_until_the_repair()
    {
        var options = Alone("guarded", "joins 0") with { Services = [SmallSystems.Bus] };

        var result = workers.Run(options, 1).Single();

        Assert.StartsWith("no unhandled exception: SocketException", result.Violation, StringComparison.Ordinal);
        Assert.True(result.FailedAtTicks > options.Duration.Ticks, result.Violation);
    }

    [ProgramFact]
    public void A_failure_of_progress_shows_the_most_repeated_error_since_the_repair_in_place_of_advice_to_wait()
    {
        var notes = NotesOfLateClient(Alone("complains", "1000"));

        Assert.Matches(
            "^node1 has logged this 60 times since the repair, .* order 60: the channel is closed$",
            Assert.Single(notes));
    }

    [ProgramFact]
    public void A_failure_of_progress_first_names_the_server_that_has_ended() => Assert.Collection(
        NotesOfLateClient(Alone("complains", "3")),
        note => Assert.Matches("^node1 has ended, and stays down; its last output: order 3", note),
        note => Assert.Matches("^node1 has logged this 3 times", note),
        note => Assert.Matches("--recovery", note));

    [ProgramFact]
    public void A_failure_of_progress_names_a_server_that_crashes_again_and_again() => Assert.Collection(
        NotesOfLateClient(Alone("uses", "name") with { Restarts = true }),
        note => Assert.Matches(@"^node1 has ended and started again \d+ times", note),
        note => Assert.Matches("unhandled exception: FileNotFoundException", note));

    [ProgramTheory]
    [InlineData("version", "xUnit.net")]
    [InlineData("assembly-name", "xunit.v3.assert")]
    [InlineData("many-assemblies", "xUnit.net")]
    [InlineData("network-changes", "True")]
    public void What_popular_packages_ask_at_their_start_fails_no_seed(string feature, string answer)
    {
        var result = workers.Trace(Alone("uses", feature), seeds: 1).Single();

        Assert.Null(result.Violation);
        Assert.StartsWith(answer, result.Lines(TraceKind.Output).Last(), StringComparison.Ordinal);
    }

    [ProgramFact]
    public void A_replay_that_no_longer_fails_asks_for_a_sweep()
    {
        using var folder = new TemporaryDirectory();
        var failure = SeedResult.Broken(1, "any") with { Property = "the stock adds up" };
        ScheduleFile.Of(Alone("late", "1").ScheduleOf(1), failure, []).Write(folder.File("run.json"));
        using var output = new StringWriter();

        Assert.Equal(ExitCode.Good, SimCommandLine.Run(["replay", folder.File("run.json")], output, output));

        Assert.Contains("Check a fix with a sweep", $"{output}", StringComparison.Ordinal);
    }

    [Fact]
    public void A_time_out_or_an_error_beside_the_cancellation_is_no_cancellation()
    {
        var cancelled = new OperationCanceledException();

        Assert.True(ProcessSignals.IsCancellation(new AggregateException(cancelled, new IOException("", cancelled))));
        Assert.False(ProcessSignals.IsCancellation(new AggregateException(cancelled, new IOException())));
        Assert.False(ProcessSignals.IsCancellation(new TaskCanceledException("", new TimeoutException())));
    }

    [ProgramFact]
    public void The_summary_counts_the_exceptions_that_restarts_hide()
    {
        // The worker throws after 3 s, and starts again 1 s later. Each seed lasts 25 s.
        var (code, output) = Run("--args", "worker 1 1 throws", "--seeds", "1..2", "--restarts");

        Assert.Equal(ExitCode.Good, code);
        Assert.Contains("Restarts    12 after InvalidOperationException\n", output, StringComparison.Ordinal);
    }

    [ProgramFact]
    public void A_sweep_prints_the_stack_of_an_exception_once()
    {
        var (code, output) = Run("--args", "uses 1 1 name", "--seeds", "1..2");

        Assert.Equal(ExitCode.Violation, code);
        Assert.Single(
            output.Split('\n'), line => line.Contains("at RaftKv.Programs.Escapes.Use", StringComparison.Ordinal));
        Assert.DoesNotContain("at RaftKv.Sim.", output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_long_stack_keeps_its_ends_and_its_inner_exception()
    {
        var frames = Enumerable.Range(1, 200)
            .Select(step => $"   at Shop.Step{step}()\n   at System.Threading.Tasks.Task.RunContinuations()");
        var exception = $"Outer: a\n ---> Inner: b\n{string.Join('\n', frames)}\n   --- End ---\n   at Shop.Main()";

        var lines = StackText.Of(exception)!.Split('\n');

        Assert.Equal([" ---> Inner: b", "   at Shop.Step1()", "   at Shop.Step2()"], lines[..3]);
        Assert.Equal(["   at Shop.Step200()", "   --- End ---", "   at Shop.Main()"], lines[^3..]);
        Assert.InRange(lines.Length, 10, 30);
    }

    [ProgramFact]
    public void A_client_has_ten_minutes_after_the_faults_unless_the_test_says_otherwise()
    {
        var late = Late(seconds: 500) with { Recovery = new ProgramOptions().Recovery };

        Assert.Null(workers.Run(late, 1).Single().Violation);
        var violation = workers.Run(late with { Recovery = TimeSpan.FromSeconds(90) }, 1).Single().Violation;
        Assert.Contains("has not ended 90 s after everything was repaired", violation, StringComparison.Ordinal);
        Assert.Contains("--recovery", violation, StringComparison.Ordinal);
    }

    [ProgramFact]
    public void A_failure_names_a_clock_jump_only_if_it_is_longer_than_the_wait()
    {
        var results = workers.Trace(Late(seconds: 500) with { Faults = FaultKinds.Clocks }, seeds: 60).ToLookup(
            result => result.Violation!.Contains("has jumped by", StringComparison.Ordinal), HasLongJump);

        Assert.Equal([true], results[true].Distinct());
        Assert.Equal([false], results[false].Distinct());

        static bool HasLongJump(SeedResult result) => result.Trace.Any(
            line => line is { Kind: TraceKind.Clock, Second: 0 } && Math.Abs(line.First) > TimeSpan.TicksPerMinute);
    }

    [ProgramTheory]
    [InlineData("spins", "RaftKv.Programs.Program")]
    [InlineData("hashes", "RaftKv.Programs.Workers.Hash")]
    public void Code_that_reaches_the_CPU_limit_is_undecided_and_shows_its_own_frames_first(string name, string frame)
    {
        var (code, output) = Run("--args", $"{name} 1 1", "--seeds", "1..1", "--cpu-limit", "1");

        Assert.Equal(ExitCode.Undecided, code);
        Assert.Matches($"^seed 1 undecided: code on node1 .* 1 s, .*--cpu-limit.\n   at {frame}", output);
    }

    [ProgramTheory]
    [InlineData(InstalledRuntimes.Core, "99.0.0", "Service.dll needs .NET 99, but this simulator supports only")]
    [InlineData("Microsoft.WindowsDesktop.App", "8.0.0", "Service.dll needs Microsoft.WindowsDesktop.App")]
    public void A_framework_that_cannot_run_is_refused_before_any_seed(string name, string version, string refusal)
    {
        using var folder = new TemporaryDirectory();
        File.WriteAllText(folder.File("Service.dll"), "");
        File.WriteAllText(
            folder.File("Service.runtimeconfig.json"),
            $$"""{ "runtimeOptions": { "framework": { "name": "{{name}}", "version": "{{version}}" } } }""");
        using var error = new StringWriter();

        var code = SimCommandLine.Run(["run", folder.File("Service.dll")], TextWriter.Null, error);

        Assert.Equal(ExitCode.WrongUsage, code);
        Assert.StartsWith(refusal, Assert.Single($"{error}".Trim().Split('\n')), StringComparison.Ordinal);
    }

    private string[] NotesOfLateClient(ProgramOptions server)
    {
        var system = server with { Client = server.Program, ClientArguments = "late 0 1 1000" };
        return workers.Run(system, 1).Single().Violation!.Split("\nNote: ")[1..];
    }

    private static ProgramOptions Worker(string way) => Alone("worker", way);

    private static ProgramOptions Alone(string name, string arguments) =>
        OrdinaryPrograms.Options(name, FaultKinds.None, withClient: false) with
        {
            Nodes = 1,
            Arguments = $"{name} 1 1 {arguments}",
        };

    private static ProgramOptions Late(int seconds) =>
        OrdinaryPrograms.Options("late", FaultKinds.None) with { Arguments = $"late 1 1 {seconds}" };

    private static (int Code, string Output) Run(params string[] options)
    {
        using var output = new StringWriter();
        string[] arguments = ["run", Worker("").Program!, "--nodes", "1", "--jobs", "1", "--faults", "none"];
        return (SimCommandLine.Run([.. arguments, .. options], output, TextWriter.Null), $"{output}");
    }
}
