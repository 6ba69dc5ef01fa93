using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Debugging;
using RaftKv.Sim.Reports;
using RaftKv.Sim.Search;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.Scenarios.Sim.Search;

public sealed class ExploreTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("explore");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void The_command_says_what_it_has_exhausted_and_repeats_itself()
    {
        var (exitCode, output) = Run("explore", "--steps", "100000");

        Assert.Equal(ExitCode.Good, exitCode);
        Assert.Matches(@"^Exhausted: 3 voters with up to 1 deviation .*\(\d{4} schedules\)", output);
        Assert.Contains("PASSED", output, StringComparison.Ordinal);
        Assert.Equal(output, Run("explore", "--steps", "100000").Output);
    }

    [Fact]
    public void A_depth_that_the_steps_do_not_exhaust_is_no_pass()
    {
        var (exitCode, output) = Run("explore", "--steps", "1000");

        Assert.Equal(ExitCode.Undecided, exitCode);
        Assert.DoesNotContain("Exhausted", output, StringComparison.Ordinal);
        Assert.Contains("but --depth needs more --steps", output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_rule_that_few_schedules_reach_is_named_and_is_no_pass()
    {
        var reached = new ReachedRules();
        foreach (var rule in Enum.GetValues<CoreRule>())
            reached.Reach(rule);
        reached.BeginSchedule();
        foreach (var rule in Enum.GetValues<CoreRule>().Except([CoreRule.LearnerStands]))
            reached.Reach(rule);
        using var output = new StringWriter();

        Assert.True(ExploreCommand.ReportRules(reached, leastSchedules: 1, TextWriter.Null));
        Assert.False(ExploreCommand.ReportRules(reached, leastSchedules: 2, output));

        Assert.Contains("reached these rules: a learner stands. ", $"{output}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("finding.json")]
    [InlineData("")]
    [InlineData(".")]
    public void A_name_that_no_page_can_have_is_refused_before_the_work(string page)
    {
        Assert.Equal(ExitCode.WrongUsage, Run("explore", "--steps", "1000", "-o", page).ExitCode);
        Assert.Equal(ExitCode.WrongUsage, Run("report", "1", "-o", page).ExitCode);
    }

    [Theory]
    [InlineData("explore --steps 1000", "file/finding.html")]
    [InlineData("minimize 1 --until Leader", "file/smallest.json")]
    public void A_file_that_cannot_be_written_is_refused_before_the_work(string command, string name)
    {
        File.WriteAllText(Path.Combine(_folder.FullName, "file"), "");

        var (exitCode, output) = Run([.. command.Split(' '), "-o", Path.Combine(_folder.FullName, name)]);

        Assert.Equal(ExitCode.WrongUsage, exitCode);
        Assert.StartsWith("Cannot use a file: ", output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_search_without_a_finding_changes_no_file()
    {
        var page = Path.Combine(_folder.FullName, "earlier.html");
        File.WriteAllText(page, "an earlier finding");

        Assert.Equal(ExitCode.Undecided, Run("explore", "--steps", "1000", "-o", page).ExitCode);

        Assert.Equal([page], Directory.GetFiles(_folder.FullName));
        Assert.Equal("an earlier finding", File.ReadAllText(page));
    }

    [Fact]
    public void A_failing_schedule_is_reduced_drawn_and_replayed()
    {
        Deviation[] needed = [new(60, DeviationKind.Isolate, Server: 1, For: 600)];
        Deviation[] all = [new(20, DeviationKind.Write, 1, Count: 3), .. needed, new(70, DeviationKind.Read, 2)];
        var failing = ScheduleOf(CoreSettings.Default with { Deviations = all }) with { Until = "Leader in term 2" };
        var page = Path.Combine(_folder.FullName, "finding.html");

        var reduced = CoreScenario.Reduce(failing);
        FailureReport.Write(reduced, page);

        Assert.Equal(needed, ((CoreSettings)reduced.Settings).Deviations);
        Assert.Contains("n1 is cut off for 600 ms", File.ReadAllText(page), StringComparison.Ordinal);
        var (exitCode, output) = Run("replay", Path.ChangeExtension(page, ".json"));
        Assert.Equal(ExitCode.Violation, exitCode);
        Assert.StartsWith("finding 1 failed", output, StringComparison.Ordinal);
        Assert.NotEqual(FailureReport.PageOf(reduced.Seed), FailureReport.PageOf(reduced));
        Assert.Contains($"trace hash {reduced.Run().TraceHash:x32}", output, StringComparison.Ordinal);
        Assert.DoesNotContain("When it became likely", File.ReadAllText(page), StringComparison.Ordinal);
        var cause = Run("cause", Path.ChangeExtension(page, ".json")).Output;
        Assert.Contains("has the same faults", cause, StringComparison.Ordinal);
    }

    [Fact]
    public void The_debugger_shows_the_servers_of_a_schedule()
    {
        using var output = new StringWriter();
        var commands = new StringReader("nodes\nlogs\ndisks\n");
        var settings = CoreSettings.Default with { Deviations = [new(200, DeviationKind.Read, 1)] };

        ScheduleOf(settings).Run(TextWriter.Null, prepare: world =>
            new Debugger(world, TimeSpan.FromMilliseconds(100), commands, output).Attach());

        Assert.Matches(@"> n1 +Leader in term 1", $"{output}");
        Assert.Matches(@"\nn3 +\d+ +term 1 +committed", $"{output}");
        Assert.Contains("has no simulated hosts", $"{output}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, 1, 10, "'voters' must be from 1 to 7")]
    [InlineData(3, 9, 10, "'n9 gets a read' is out of range")]
    [InlineData(3, 1, -1, "'n1 gets a read' is out of range")]
    public void A_schedule_file_with_values_out_of_range_is_refused(int voters, int server, int at, string problem)
    {
        var read = new Deviation(at, DeviationKind.Read, server);
        var settings = CoreSettings.Default with { Voters = voters, Deviations = [read] };
        var file = Path.Combine(_folder.FullName, "edited.json");
        ScheduleFile.Of(ScheduleOf(settings), ScheduleOf(CoreSettings.Default).Run(), []).Write(file);

        var (exitCode, output) = Run("replay", file);

        Assert.Equal(ExitCode.WrongUsage, exitCode);
        Assert.Contains(problem, output, StringComparison.Ordinal);
    }

    private static Schedule ScheduleOf(CoreSettings settings) => new(CoreScenario.Instance, Seed: 1, settings);

    private static (int ExitCode, string Output) Run(params string[] arguments)
    {
        using var output = new StringWriter();
        return (SimCommandLine.Run(arguments, output, output), $"{output}");
    }
}
