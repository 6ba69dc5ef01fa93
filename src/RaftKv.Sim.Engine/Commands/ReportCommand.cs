using System.CommandLine;
using System.CommandLine.Parsing;
using RaftKv.Sim.Reports;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary><c>report</c>: everything about one failure on one page.</summary>
internal static class ReportCommand
{
    public static Command Create(Scenario scenario)
    {
        var run = ScheduleArgument.Create(scenario);
        var output = TextOption.Of("--output", "FILE", "Where to write the page (default: failures/seed-SEED.html).");
        output.Aliases.Add("-o");
        output.Validators.Add(RequirePage);
        var timeLimit = NumberOption.Seconds(
            "--time-limit", "Stop searching after this time, and write what is known.",
            usual: FailureReport.DefaultTimeLimit.TotalSeconds);
        var command = new Command("report", "Explain a failing seed on one page: smallest schedule, picture, cause.")
        {
            run, output, timeLimit,
        };
        command.SetAction(parsed =>
        {
            var schedule = parsed.GetRequiredValue(run);
            var page = parsed.GetValue(output) ?? FailureReport.PageOf(schedule);
            using var escapes = new EscapeDetector();
            using var interruption = new Interruption();
            var limit = TimeSpan.FromSeconds(parsed.GetValue(timeLimit));
            bool isWritten;
            using (ShowProgress(parsed.InvocationConfiguration.Output, schedule.Seed, limit))
                isWritten = FailureReport.Write(schedule, page, escapes, limit, () => interruption.HasOccurred);
            parsed.InvocationConfiguration.Output.WriteLine(
                isWritten ? $"wrote {page}" : $"{schedule.Title} passes; there is nothing to report.");
            if (!isWritten)
                ScheduleArgument.ExplainPass(schedule, parsed.InvocationConfiguration.Output);
            return isWritten ? ExitCode.Violation : ExitCode.Good;
        });
        return command;
    }

    /// <summary>Refuses a name that a report cannot have, before the work on it begins.</summary>
    public static void RequirePage(OptionResult result)
    {
        if (result.Tokens is not [{ Value: var page }])
            return;
        if (Path.GetFileName(page).Length == 0 || Directory.Exists(page))
            result.AddError($"--output: '{page}' is not the name of a file.");
        else if (Path.GetExtension(page).Equals(".json", StringComparison.OrdinalIgnoreCase))
            result.AddError($"--output: '{page}' is the name of the schedule beside the page. Use one with .html.");
    }

    /// <summary>Shows lines while the report of a seed is written.</summary>
    public static ProgressLines ShowProgress(TextWriter output, ulong seed, TimeSpan limit) =>
        new(output, () => $"explaining seed {seed}, for at most {limit:c}");
}
