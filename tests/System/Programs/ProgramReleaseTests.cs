using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Seeds;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>Compiled programs in the samples of <see cref="ReleasedSimulator"/>.</summary>
public sealed class ProgramReleaseTests
{
    private static readonly string _program = Path.Combine(AppContext.BaseDirectory, "Programs.dll");

    [ProgramFact]
    public void A_saved_schedule_of_a_program_replays()
    {
        var file = ScheduleFile.Read(ReleasedSimulator.PathOf("program.json"), ClusterScenario.Instance);
        // The file names the Release build.
        var scenario = new ProgramScenario(file.Programs!.WithPaths(_ => _program));

        var result = (file.Schedule with { Scenario = scenario }).Run();

        Assert.Equal(file.Violates, result.Property);
        Assert.Contains("node2 went back", result.Violation, StringComparison.Ordinal);
        // The framework's code is part of a program's run, so another runtime may have another hash.
        if (Environment.Version == new Version(10, 0, 12))
            Assert.Equal(file.TraceHash, $"{result.TraceHash:x32}");
    }

    [ProgramFact]
    public void A_saved_schedule_of_a_system_replays()
    {
        var file = ScheduleFile.Read(ReleasedSchedules.PathOf("system.json"), ClusterScenario.Instance);
        var scenario = new ProgramScenario(file.Programs!.WithPaths(_ => _program));

        var result = (file.Schedule with { Scenario = scenario }).Run();

        Assert.Equal(file.Violates, result.Property);
        if (Environment.Version == new Version(10, 0, 12))
            Assert.Equal(file.TraceHash, $"{result.TraceHash:x32}");
    }

    /// <summary>Today, the first would have more time, and the others would pass.</summary>
    [ProgramTheory]
    [InlineData("8a6ae6b", "late.json", "has not ended 60 s after")]
    [InlineData("8a6ae6b", "sigterm.json", "TaskCanceledException")]
    [InlineData("dd800ef", "guarded.json", "has ended with exit code 1")]
    public void A_schedule_of_a_release_keeps_its_rules(string release, string name, string violation)
    {
        var file = ScheduleFile.Read(ReleasedSchedules.PathOf(name, release), ClusterScenario.Instance);
        var scenario = new ProgramScenario(file.Programs!.WithPaths(_ => _program));

        var result = (file.Schedule with { Scenario = scenario }).Run();

        Assert.Contains(violation, result.Violation, StringComparison.Ordinal);
        if (Environment.Version == new Version(10, 0, 12))
            Assert.Equal(file.TraceHash, $"{result.TraceHash:x32}");
    }

    /// <summary>Today, its parallel loop would take few threads, and pass.</summary>
    [ProgramFact]
    public void A_schedule_of_a_release_keeps_its_threads()
    {
        var file = ScheduleFile.Read(ReleasedSchedules.PathOf("threads.json", "52048eb"), ClusterScenario.Instance);
        var program = SampleRunTests.ProgramOf("tests/Fixtures/Threads");
        var scenario = new ProgramScenario(file.Programs!.WithPaths(_ => program));

        var result = (file.Schedule with { Scenario = scenario }).Run();

        Assert.Equal(file.Violates, result.Property);
        if (Environment.Version == new Version(10, 0, 12))
            Assert.Equal(file.TraceHash, $"{result.TraceHash:x32}");
    }

    [ProgramFact]
    public void A_saved_race_of_a_release_still_fails()
    {
        var file = ScheduleFile.Read(ReleasedSchedules.PathOf("race.json", "74d4547"), ClusterScenario.Instance);
        var program = SampleRunTests.ProgramOf("tests/Fixtures/Threads");
        var scenario = new ProgramScenario(file.Programs!.WithPaths(_ => program));

        var result = (file.Schedule with { Scenario = scenario }).Run();

        Assert.Equal(file.Violates, result.Property);
        Assert.Contains("exit code 1;", result.Violation, StringComparison.Ordinal);
    }

    [ProgramFact]
    public void A_test_binary_of_the_release_finds_the_same_seed() =>
        Assert.Equal("seed 2 failed", ReleasedSimulator.CallOldTest("Program", _program));
}
