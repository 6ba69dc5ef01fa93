using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Reports;
using RaftKv.Sim.Runtime;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.World;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>Compiled programs in ordinary C# run in the simulator, with their threads, sockets and files.</summary>
public sealed class ProgramTests(SharedWorkers workers) : IClassFixture<SharedWorkers>
{
    [ProgramFact]
    public void A_correct_program_passes_under_faults()
    {
        foreach (var result in workers.Run(OrdinaryPrograms.Options("counter"), Seeds(1, 10)))
        {
            Assert.True(result.Verdict == SeedVerdict.Passed, $"seed {result.Seed}: {result.Violation}");
            Assert.True(result.SimulatedTime >= TimeSpan.FromSeconds(15));
        }
    }

    [ProgramFact]
    public void A_program_that_skips_fsync_fails_after_a_power_loss()
    {
        var careless = OrdinaryPrograms.Options("careless-counter", FaultKinds.PowerLosses);
        Assert.Contains(
            workers.Run(careless, Seeds(1, 8)).Select(result => result.Violation ?? ""),
            violation => violation.Contains("FormatException", StringComparison.Ordinal)
                || violation.Contains("went back", StringComparison.Ordinal));
        var result = workers.Run(careless with { Faults = FaultKinds.None }, 1).Single();
        Assert.True(result.Verdict == SeedVerdict.Passed, result.Violation);
        Assert.Equal(0, result.Faults["crashes"]);
    }

    /// <summary>The first seed of a process also initializes the framework, which must leave no trace.</summary>
    [ProgramTheory]
    [InlineData("counter")]
    [InlineData("orders")]
    public void A_seed_always_has_the_same_trace(string program)
    {
        var options = OrdinaryPrograms.Options(program);
        var ascending = OrdinaryPrograms.Run(options, Seeds(1, 4));
        Assert.All(ascending, result => Assert.True(result.Verdict == SeedVerdict.Passed, result.Violation));
        var descending = OrdinaryPrograms.Run(options, Seeds(1, 4).Reverse());
        Assert.Equal(ascending.Select(Hash), descending.Reverse().Select(Hash));
        Assert.Equal(Hash(ascending[2]), Hash(OrdinaryPrograms.Run(options, 3).Single()));
        Assert.Equal(4, ascending.Select(Hash).Distinct().Count());
    }

    [ProgramFact]
    public void A_race_between_two_instructions_is_found()
    {
        var tickets = OrdinaryPrograms.Options("tickets", FaultKinds.Threads, withClient: false);
        Assert.Contains(
            workers.Run(tickets, Seeds(1, 6)),
            result => result.Violation?.Contains("was sold twice", StringComparison.Ordinal) == true);
        Assert.Null(workers.Run(tickets with { Faults = FaultKinds.None }, 1).Single().Violation);
    }

    [ProgramFact]
    public void A_wall_clock_jumps_and_a_stopwatch_does_not()
    {
        var wallClock = OrdinaryPrograms.Options("wall-clock", FaultKinds.Clocks, withClient: false);
        Assert.Contains(
            workers.Run(wallClock, Seeds(1, 6)),
            result => result.Violation?.Contains("0.1 s took ", StringComparison.Ordinal) == true);
        var stopwatch = OrdinaryPrograms.Options("stopwatch", FaultKinds.Clocks, withClient: false);
        Assert.All(workers.Run(stopwatch, Seeds(1, 6)), result => Assert.Null(result.Violation));
    }

    /// <summary>The page needs the commands minimize, cause and timeline.</summary>
    [ProgramFact]
    public void A_page_explains_the_failure_of_a_program()
    {
        var careless = OrdinaryPrograms.Options("careless-counter", FaultKinds.PowerLosses);
        var folder = Directory.CreateTempSubdirectory("raftkv-program-").FullName;
        try
        {
            var page = Path.Combine(folder, "failure.html");
            Assert.Contains(Seeds(1, 8), seed => FailureReport.Write(careless.ScheduleOf(seed), page));

            var reduced = ScheduleFile.Read(Path.ChangeExtension(page, ".json"), ClusterScenario.Instance);
            Assert.Contains("the power failed", File.ReadAllText(page), StringComparison.Ordinal);
            Assert.InRange(reduced.Schedule.Plan!.Count, 1, 2);
            var result = Simulation.Run(reduced.Schedule);
            Assert.Equal((reduced.Violates, reduced.TraceHash), (result.Property, $"{result.TraceHash:x32}"));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [ProgramFact]
    public void Faults_hit_only_their_targets()
    {
        var options = OrdinaryPrograms.Options("counter", FaultKinds.Crashes) with { Targets = "node2" };
        var crashed = Seeds(1, 8)
            .SelectMany(seed => Simulation.Run(options.ScheduleOf(seed), TextWriter.Null).Trace)
            .Where(line => line.Kind == TraceKind.Crash && line.TimeTicks < TimeSpan.TicksPerSecond * 14)
            .Select(line => line.Node).Distinct();
        Assert.Equal(["node2"], crashed);
    }

    [ProgramFact]
    public void Each_process_has_its_own_static_fields()
    {
        var options = OrdinaryPrograms.Options("statics", withClient: false);
        foreach (var result in workers.Run(options, Seeds(1, 3)))
            Assert.True(result.Verdict == SeedVerdict.Passed, $"seed {result.Seed}: {result.Violation}");
    }

    [ProgramFact]
    public void An_unsupported_call_is_reported_with_its_caller()
    {
        var result = workers.Run(OrdinaryPrograms.Options("starts-a-process", withClient: false), 1).Single();
        Assert.Contains("ForkAndExecProcess", result.Violation, StringComparison.Ordinal);
        Assert.Contains("RaftKv.Programs.Program", result.Violation, StringComparison.Ordinal);
    }

    [ProgramFact]
    public void A_program_that_gives_up_fails_its_seed()
    {
        var result = workers.Run(OrdinaryPrograms.Options("unknown", withClient: false), 1).Single();
        Assert.Contains("exit code 2; its last output: There is no", result.Violation, StringComparison.Ordinal);
    }

    [ProgramFact]
    public void Time_passes_while_a_program_yields_in_a_loop() => Assert.Null(
        workers.Run(OrdinaryPrograms.Options("yields", FaultKinds.None), 1).Single().Violation);

    [ProgramFact]
    public void A_thread_wakes_once_if_its_signal_and_its_time_out_both_come_during_a_pause() => Assert.All(
        workers.Run(OrdinaryPrograms.Options("sleeps", FaultKinds.Pauses), Seeds(1, 8)),
        result => Assert.Null(result.Violation));

    [ProgramFact]
    public void Timers_do_not_depend_on_the_uptime_of_the_real_machine()
    {
        using var twice = new TwiceRunner(
            PrivateRuntime.Prepare(), OrdinaryPrograms.Options("timer-queue", FaultKinds.None));
        Assert.Null(twice.Run(1).Violation);
    }

    [ProgramFact]
    public void No_finalizer_runs_during_a_seed() => Assert.Null(
        OrdinaryPrograms.Run(OrdinaryPrograms.Options("forgets-a-timer", FaultKinds.None), 1).Single().Violation);

    [ProgramFact]
    public void A_program_that_reads_a_closed_connection_for_ever_fails_its_seed()
    {
        var options = OrdinaryPrograms.Options("reads-past-the-end", FaultKinds.None, withClient: false);
        var result = workers.Run(options, 1).Single();
        Assert.Equal("programs notice closed connections", result.Property);
        Assert.Contains("CarelessReader", result.Violation, StringComparison.Ordinal);
    }

    [ProgramFact]
    public void A_seed_that_depends_on_earlier_ones_fails_when_it_runs_twice()
    {
        using var twice = new TwiceRunner(
            PrivateRuntime.Prepare(), OrdinaryPrograms.Options("remembers", FaultKinds.None));
        Assert.Null(twice.Run(1).Violation);
        Assert.Matches(" 1 .* ran before: True\n 2 .* ran before: False", twice.Run(2).Violation);
    }

    /// <summary>The locks of DotNext do this. They got null, and hung.</summary>
    [ProgramFact]
    public void An_accessor_reaches_a_static_field_of_another_assembly()
    {
        using var program = Compile("""
            using System.Runtime.CompilerServices;
            using RaftKv.Consensus;

            return ReferenceEquals(Empty(null), Configuration.Empty) ? 0 : 1;

            [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "<Empty>k__BackingField")]
            static extern ref Configuration Empty(Configuration? type);
            """);
        program.CopyLibraries();
        Assert.Null(OrdinaryPrograms.Run(new ProgramOptions { Program = program.Assembly }, 1).Single().Violation);
    }

    [ProgramFact]
    public void The_tutorial_finds_its_bug_and_none_after_the_fix()
    {
        var options = new ProgramOptions
        {
            Program = SampleRunTests.ProgramOf("samples/WebService/Orders"),
            Client = SampleRunTests.ProgramOf("samples/WebService/Customer"),
            Nodes = 1,
        };
        Assert.Contains(
            workers.Run(options, Seeds(1, 8)),
            result => result.Violation?.Contains("orders are lost", StringComparison.Ordinal) == true);

        using var repaired = Compile(Repository.Read("samples/WebService/Orders/Program.cs")
            .Replace("file.Flush();", "file.Flush(flushToDisk: true);", StringComparison.Ordinal));
        Assert.All(
            OrdinaryPrograms.Run(options with { Program = repaired.Assembly }, Seeds(1, 8)),
            result => Assert.Null(result.Violation));
    }

    [ProgramFact]
    public void A_test_project_with_ASP_NET_Core_runs_a_console_program()
    {
        using var program = Compile("await Task.Delay(Timeout.Infinite);");
        File.WriteAllText(
            Path.ChangeExtension(program.Assembly, ".runtimeconfig.json"),
            """{ "runtimeOptions": { "framework": { "name": "Microsoft.NETCore.App", "version": "11.0.0" } } }""");
        var options = new ProgramOptions { Program = program.Assembly, Faults = FaultKinds.None };
        Assert.Null(OrdinaryPrograms.Run(options, 1).Single().Violation);
    }

    [ProgramTheory]
    [InlineData("8.0.0")]
    [InlineData("9.0.0")]
    [InlineData("10.0.0")]
    public void A_program_for_an_earlier_version_of_NET_runs(string version)
    {
        using var program = Compile("return Environment.Version.Major == 11 ? 0 : 1;");
        File.WriteAllText(Path.ChangeExtension(program.Assembly, ".runtimeconfig.json"), $$"""
            { "runtimeOptions": { "frameworks": [
                { "name": "Microsoft.NETCore.App", "version": "{{version}}" },
                { "name": "Microsoft.AspNetCore.App", "version": "{{version}}" } ] } }
            """);
        var options = new ProgramOptions { Program = program.Assembly, Faults = FaultKinds.None };
        Assert.Null(OrdinaryPrograms.Run(options, 1).Single().Violation);
    }

    [ProgramFact]
    public void Data_Protection_creates_its_folder_in_each_seed()
    {
        var results = OrdinaryPrograms.Run(OrdinaryPrograms.Options("keys", FaultKinds.None, withClient: false), 1, 1);
        Assert.Null(results[0].Violation);
        Assert.Equal(Hash(results[0]), Hash(results[1]));
    }

    private static PageProgram Compile(string text)
    {
        var program = new PageProgram(text);
        Assert.Equal("", program.Compile());
        File.Copy(
            Path.Combine(AppContext.BaseDirectory, "Programs.runtimeconfig.json"),
            Path.ChangeExtension(program.Assembly, ".runtimeconfig.json"));
        return program;
    }

    private static IEnumerable<ulong> Seeds(ulong first, ulong count)
    {
        for (var seed = first; seed < first + count; seed++)
            yield return seed;
    }

    private static UInt128 Hash(SeedResult result) => result.TraceHash;
}
