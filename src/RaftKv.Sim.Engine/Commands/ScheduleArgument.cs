using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using RaftKv.Sim.Programs;

namespace RaftKv.Sim.Commands;

/// <summary>The argument for the schedule to run: a seed, or a file that <c>minimize</c> has written.</summary>
internal static class ScheduleArgument
{
    public static Argument<Schedule> Create(Scenario scenario) => new("SEED|FILE")
    {
        Description = "The seed to run, or a file written by minimize.",
        CustomParser = result => Parse(result, scenario),
    };

    /// <summary>The option that ends the run at a moment of interest, as if it were a failure.</summary>
    public static Option<string?> CreateUntil() =>
        TextOption.Of("--until", "TEXT", "Treat the first trace line with this text as the failure.");

    /// <summary>The schedule that a command line asks for.</summary>
    public static Schedule Of(ParseResult parsed, Argument<Schedule> run, Option<string?> until)
    {
        var schedule = parsed.GetRequiredValue(run);
        return schedule with { Until = parsed.GetValue(until) ?? schedule.Until };
    }

    /// <summary>Completes a command that makes a file from a schedule.</summary>
    /// <param name="command">The command, without arguments and options.</param>
    /// <param name="scenario">The scenario of the schedule.</param>
    /// <param name="file">Describes the file.</param>
    /// <param name="write">Gets the schedule, the file if the user has named one, and the console.</param>
    public static Command WithOutput(
        Command command, Scenario scenario, string file, Func<Schedule, string?, TextWriter, int> write)
    {
        var (run, until) = (Create(scenario), CreateUntil());
        var output = new Option<string?>("--output", "-o") { Description = file, HelpName = "FILE" };
        command.Add(run);
        command.Add(until);
        command.Add(output);
        command.SetAction(parsed =>
            write(Of(parsed, run, until), parsed.GetValue(output), parsed.InvocationConfiguration.Output));
        return command;
    }

    /// <summary>Call this when a schedule has passed. The user may have given its file to the wrong program.</summary>
    public static void ExplainPass(Schedule schedule, TextWriter output)
    {
        if (schedule.RecordedViolation.Length == 0)
            return;
        output.WriteLine($"The file records a violation of '{schedule.RecordedViolation}'. "
            + "The code has changed since then, or another build wrote the file.");
        output.WriteLine("If an older release wrote it, the simulator may be the cause: its corrections apply to old "
            + "schedules, too. That release still replays the failure.");
        output.WriteLine("This pass does not show that the bug is fixed: after any change of a program, the saved "
            + "faults hit other moments. Check a fix with a sweep of many seeds.");
    }

    private static Schedule? Parse(ArgumentResult result, Scenario scenario)
    {
        var text = result.Tokens[0].Value;
        if (ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seed))
            return scenario.ScheduleOf(seed);
        if (text.Length == 0)
        {
            result.AddError("SEED|FILE is empty. Give a seed or the file of a schedule.");
            return null;
        }

        try
        {
            var schedule = ScheduleFile.Read(text, scenario).Schedule;
            if (schedule.Scenario is ProgramScenario { Options.Missing: { } missing })
                result.AddError($"'{text}' is a run of {missing}, and there is no such file. Build it first. "
                    + "The path in the schedule is relative to the schedule's own folder.");
            else if (schedule.Scenario is ProgramScenario { Options.Problem: { } problem })
                result.AddError($"'{text}' cannot run. {problem}");
            return schedule;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            result.AddError($"'{text}' is neither a seed nor a readable schedule: {failure.Message}");
            return null;
        }
    }
}
