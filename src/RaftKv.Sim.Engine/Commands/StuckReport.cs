using System.CommandLine;
using System.CommandLine.Parsing;

namespace RaftKv.Sim.Commands;

/// <summary>Tells the user about a run that the <see cref="Watchdog"/> has given up.</summary>
internal static class StuckReport
{
    /// <summary>Ends a command that has got stuck.</summary>
    /// <returns>An <see cref="ExitCode"/>.</returns>
    public static int Print(StuckException stuck, ParseResult parsed, TextWriter output)
    {
        output.WriteLine(stuck.Message);
        if (stuck.Place.Schedule is { Branch: not null })
            output.WriteLine("This is a random future of that run, so no command repeats it alone.");
        else if (stuck.Place.Schedule is { } schedule)
            output.WriteLine($"  {CommandOf(schedule.Scenario, ArgumentOf(schedule), stuck.Place.Event)}");
        return stuck.Verdict == SeedVerdict.Failed ? ExitCode.Violation : ExitCode.Undecided;

        string ArgumentOf(Schedule schedule)
        {
            if (GivenArgument(parsed, schedule) is { } given)
                return ThisProgram.Quote(given);
            var path = Path.Combine("failures", $"{schedule.FileName}-stuck.json");
            ScheduleFile.Of(schedule, stuck.ResultOf(schedule.Seed), []).Write(path);
            return path;
        }
    }

    /// <summary>The command that stops just before a stuck event. Without such an event, it replays the run.</summary>
    public static string CommandOf(Scenario scenario, string run, long? stuckEvent) => stuckEvent is null
        ? $"{scenario.Command} replay {run}"
        : $"{scenario.Command} debug {run} --event {stuckEvent}";

    /// <returns>Null if the command has derived the schedule from the user's, as <c>minimize</c> does.</returns>
    private static string? GivenArgument(ParseResult parsed, Schedule schedule) => parsed.CommandResult.Children
        .OfType<ArgumentResult>()
        .Where(result => result.Argument is Argument<Schedule>)
        .FirstOrDefault(result => result.GetValueOrDefault<Schedule>() with { Until = schedule.Until } == schedule)
        ?.Tokens[0].Value;
}
