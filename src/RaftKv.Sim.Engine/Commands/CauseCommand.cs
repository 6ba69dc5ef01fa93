using System.CommandLine;
using System.Globalization;
using RaftKv.Sim.Causes;
using RaftKv.Sim.Reports;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary><c>cause</c>: finds the event that made a failure likely.</summary>
internal static class CauseCommand
{
    public static Command Create(Scenario scenario)
    {
        var run = ScheduleArgument.Create(scenario);
        var command = new Command("cause", "Find the event after which a failure became likely.") { run };
        command.SetAction(parsed => Find(parsed.GetRequiredValue(run), parsed.InvocationConfiguration.Output));
        return command;
    }

    private static int Find(Schedule schedule, TextWriter output)
    {
        using var escapes = new EscapeDetector();
        if (CauseFinder.Of(schedule, escapes) is not { } finder)
        {
            output.WriteLine($"{schedule.Title} passes; there is no failure to explain.");
            return ExitCode.Good;
        }

        output.WriteLine($"{schedule.Name} fails: {finder.Failure.Violation}");
        if (schedule.Scenario.WhyNoCause(finder.Failure) is { } reason)
        {
            output.WriteLine(reason);
            return ExitCode.Violation;
        }

        if (finder.Find() is { } found)
        {
            foreach (var line in CauseText.Explain(finder, found))
                output.WriteLine(line);
            return ExitCode.Violation;
        }

        output.Write(CauseText.NoDecidingEvent(finder));
        output.WriteLine(" These are the events, and the share of futures from there that fail:");
        foreach (var (fromEvent, share) in finder.Shares)
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{fromEvent,10}  {share,4:P0}"));
        return ExitCode.Violation;
    }
}
