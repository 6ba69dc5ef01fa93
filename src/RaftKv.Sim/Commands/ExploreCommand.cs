using System.CommandLine;
using System.Globalization;
using RaftKv.Sim.Reports;
using RaftKv.Sim.Search;
using RaftKv.Sim.Seeds;

namespace RaftKv.Sim.Commands;

/// <summary><c>explore</c>: searches the consensus core alone for a schedule that violates a property.</summary>
internal static class ExploreCommand
{
    public const long DefaultSteps = 20_000_000;

    /// <summary>A shorter search leaves the unusual starts out, because they would take most of its steps.</summary>
    private const long StepsForUnusualStarts = 8_000_000;

    /// <summary>The schedules that must reach each rule, in a search of at least <see cref="DefaultSteps"/>.</summary>
    private const long LeastSchedulesOfRule = 100;

    private const long MostSteps = 1_000_000_000_000;
    private const int MostDepth = 3;

    public static Command Create()
    {
        var steps = NumberOption.Count(
            "--steps", "The number of steps of all schedules together.", 1, MostSteps, usual: DefaultSteps);
        var depth = NumberOption.Count(
            "--depth", "First run all schedules with up to this many deviations.", 0, MostDepth, usual: 1);
        var seed = NumberOption.Count("--seed", "Another seed gives another search.", 0, int.MaxValue, usual: 1);
        var page = TextOption.Of(
            "--output", "FILE", "Where to write the page of a finding. Its schedule is written beside it.",
            usual: "failures/explore.html");
        page.Aliases.Add("-o");
        page.Validators.Add(ReportCommand.RequirePage);
        var command = new Command("explore", "Search the consensus core alone for a schedule that violates a property.")
        {
            steps, depth, seed, page,
        };
        command.SetAction(parsed =>
        {
            var output = parsed.InvocationConfiguration.Output;
            // A search that passes leaves no folder for the default page.
            if (parsed.GetResult(page) is { Implicit: false })
                ScheduleFile.RequireWritable(parsed.GetValue(page)!);
            var explorer = new Explorer((ulong)parsed.GetValue(seed), parsed.GetValue(steps));
            var isComplete = Search(explorer, parsed.GetValue(depth), parsed.GetValue(steps), output);
            if (explorer.Finding is { } finding)
                return Report(finding, parsed.GetValue(page)!, output);
            var needsAllRules = isComplete && parsed.GetValue(depth) == 1 && parsed.GetValue(steps) >= DefaultSteps;
            return ReportRules(explorer.Rules, needsAllRules ? LeastSchedulesOfRule : 0, output)
                ? Conclude(isComplete, isOutOfSteps: explorer.Steps >= parsed.GetValue(steps), output)
                : ExitCode.Undecided;
        });
        return command;
    }

    /// <returns>Whether the search has exhausted the depth and spent its steps.</returns>
    private static bool Search(Explorer explorer, int depth, long steps, TextWriter output)
    {
        var exhausted = (Depth: -1, Schedules: 0L);
        var unusualSchedules = 0L;
        using (new Interruption(explorer.Stop))
        using (new ProgressLines(output, () => ProgressOf(explorer, steps)))
            CoreScenario.Instance.Watchdog.Run("the search", Locate, Explore);

        if (exhausted.Depth > 0)
        {
            output.WriteLine(
                $"Exhausted: 3 voters with up to {SweepReport.Count(exhausted.Depth, "deviation")} at any step, "
                + $"and faults of {Explorer.ExhaustedDurationMs} ms "
                + $"({SweepReport.Count(exhausted.Schedules, "schedule")}).");
        }

        if (unusualSchedules > 0)
        {
            output.WriteLine(
                $"Exhausted: {UnusualStarts.All.Count} unusual starts with 1 deviation, and "
                + $"{UnusualStarts.OfTwoVoters.Count} of them with 2 lost links or power losses "
                + $"({SweepReport.Count(unusualSchedules, "schedule")}).");
        }

        output.WriteLine(
            $"Searched: {SweepReport.Count(explorer.Schedules, "schedule")}, "
            + $"{SweepReport.Count(explorer.Steps, "step")}, {SweepReport.Count(explorer.States, "abstract state")}.");
        return exhausted.Depth == depth && explorer.Steps >= steps;

        RunPlace Locate() => new(explorer.Steps, $"step {explorer.Steps} in schedule {explorer.Schedules}");

        void Explore()
        {
            while (exhausted.Depth < depth && explorer.Exhaust(exhausted.Depth + 1))
                exhausted = (exhausted.Depth + 1, explorer.Schedules);
            var hasRoom = depth > 0 && steps >= StepsForUnusualStarts;
            if (hasRoom && explorer.ExhaustUnusualStarts() && explorer.ExhaustTwoVoters())
                unusualSchedules = explorer.Schedules - exhausted.Schedules;
            explorer.Search();
        }
    }

    /// <summary>Prints how many schedules have reached each rule.</summary>
    /// <returns>False if the search says too little about a rule.</returns>
    internal static bool ReportRules(ReachedRules reached, long leastSchedules, TextWriter output)
    {
        var rules = Enum.GetValues<CoreRule>();
        output.WriteLine("Schedules that reached each rule:");
        foreach (var rule in rules)
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{reached[rule],9}  {rule.Description}"));
        var rare = Array.FindAll(rules, rule => reached[rule] < leastSchedules);
        if (rare.Length == 0)
            return true;
        output.WriteLine(
            $"{ScenarioCommandLine.Paint(output, "UNDECIDED", SeedVerdict.Undecided)}: fewer than {leastSchedules} "
            + $"schedules reached these rules: {string.Join("; ", rare.Select(rule => rule.Description))}. "
            + "Give each one an unusual start.");
        return false;
    }

    private static string ProgressOf(Explorer explorer, long steps) =>
        $"{explorer.Steps} of {steps} steps, {SweepReport.Count(explorer.Schedules, "schedule")}, "
        + SweepReport.Count(explorer.States, "abstract state");

    private static int Conclude(bool isComplete, bool isOutOfSteps, TextWriter output)
    {
        var verdict = isComplete
            ? ScenarioCommandLine.Paint(output, "PASSED", SeedVerdict.Passed)
            : ScenarioCommandLine.Paint(output, "UNDECIDED", SeedVerdict.Undecided);
        var reason = isOutOfSteps
            ? "--depth needs more --steps. For its default, 300000 are enough"
            : "the search was interrupted";
        output.WriteLine(isComplete
            ? $"{verdict}: no property violated."
            : $"{verdict}: no property violated, but {reason}.");
        return isComplete ? ExitCode.Good : ExitCode.Undecided;
    }

    private static int Report(CoreFinding finding, string page, TextWriter output)
    {
        var schedule = CoreScenario.Reduce(new Schedule(CoreScenario.Instance, finding.Seed, finding.Settings));
        var verdict = ScenarioCommandLine.Paint(output, "FAILED", SeedVerdict.Failed);
        output.WriteLine($"{verdict}: {schedule.Run().Violation}");
        foreach (var deviation in ((CoreSettings)schedule.Settings).Deviations)
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{deviation.At / 1e3,9:F3} s  {deviation}"));
        FailureReport.Write(schedule, page, timeLimit: FailureReport.AutomaticTimeLimit);
        var file = ThisProgram.Quote(Path.ChangeExtension(page, ".json"));
        output.WriteLine($"{page} explains it. Run it again: {schedule.Scenario.Command} replay {file}");
        return ExitCode.Violation;
    }
}
