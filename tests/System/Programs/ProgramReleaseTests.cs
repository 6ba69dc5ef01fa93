using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Seeds;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>Compiled programs with the schedules of earlier releases.</summary>
public sealed class ProgramReleaseTests
{
    private static readonly string _program = Path.Combine(AppContext.BaseDirectory, "Programs.dll");

    [ProgramFact]
    public void A_saved_schedule_of_a_program_replays()
    {
        var file = ScheduleFile.Read(ReleasedSchedules.PathOf("program.json", "779ffae"), ClusterScenario.Instance);
        // The file names the Release build.
        var scenario = new ProgramScenario(file.Programs!.WithPaths(_ => _program));

        var result = (file.Schedule with { Scenario = scenario }).Run();

        Assert.Equal(file.Violates, result.Property);
        Assert.Contains("node2 went back", result.Violation, StringComparison.Ordinal);
    }

    [ProgramFact]
    public void A_saved_schedule_of_a_system_replays()
    {
        var file = ScheduleFile.Read(ReleasedSchedules.PathOf("system.json"), ClusterScenario.Instance);
        var scenario = new ProgramScenario(file.Programs!.WithPaths(_ => _program));

        var result = (file.Schedule with { Scenario = scenario }).Run();

        Assert.Equal(file.Violates, result.Property);
    }

    [ProgramFact]
    public void A_schedule_of_a_release_keeps_its_time_for_recovery()
    {
        var file = ScheduleFile.Read(ReleasedSchedules.PathOf("late.json", "8a6ae6b"), ClusterScenario.Instance);
        var scenario = new ProgramScenario(file.Programs!.WithPaths(_ => _program));

        var result = (file.Schedule with { Scenario = scenario }).Run();

        Assert.Contains("has not ended 60 s after", result.Violation, StringComparison.Ordinal);
    }

    /// <summary>Two programs obey SIGTERM during their start, and the third has a parallel loop.</summary>
    [ProgramTheory]
    [InlineData("8a6ae6b", "sigterm.json", "Programs")]
    [InlineData("dd800ef", "guarded.json", "Programs")]
    [InlineData("52048eb", "threads.json", "Threads")]
    public void A_false_alarm_of_a_release_runs_and_passes(string release, string name, string project)
    {
        var file = ScheduleFile.Read(ReleasedSchedules.PathOf(name, release), ClusterScenario.Instance);
        var program = SampleRunTests.ProgramOf($"tests/Fixtures/{project}");
        var scenario = new ProgramScenario(file.Programs!.WithPaths(_ => program));

        var result = (file.Schedule with { Scenario = scenario }).Run();

        Assert.Null(result.Violation);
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
}
