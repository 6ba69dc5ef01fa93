using System.CommandLine;
using System.Globalization;
using RaftKv.Sim.Causes;
using RaftKv.Sim.Timelines;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary><c>cause</c>: finds the event that made a failure likely.</summary>
internal static class CauseCommand
{
    public const string NoDecidingEvent =
        "No single event made the failure likely. It was likely from the start, or several events contributed to it.";

    public static Command Create()
    {
        var run = ScheduleArgument.Create();
        var command = new Command("cause", "Find the event after which a failure became likely.") { run };
        command.SetAction(parsed => Find(parsed.GetRequiredValue(run), parsed.InvocationConfiguration.Output));
        return command;
    }

    private static int Find(Schedule schedule, TextWriter output)
    {
        using var escapes = new EscapeDetector();
        if (CauseFinder.Of(schedule, escapes) is not { } finder)
        {
            output.WriteLine($"Seed {schedule.Seed} passes; there is no failure to explain.");
            return ExitCode.Good;
        }

        output.WriteLine($"seed {schedule.Seed} fails: {finder.Failure.Violation}");
        if (finder.Find() is { } found)
        {
            foreach (var line in Explain(finder, found))
                output.WriteLine(line);
            return ExitCode.Violation;
        }

        output.WriteLine($"{NoDecidingEvent} These are the events, and the share of futures from there that fail:");
        foreach (var (fromEvent, share) in finder.Shares)
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{fromEvent,10}  {share,4:P0}"));
        return ExitCode.Violation;
    }

    /// <summary>Describes the event that made a failure likely.</summary>
    public static IEnumerable<string> Explain(CauseFinder finder, DecidingEvent found)
    {
        yield return string.Create(
            CultureInfo.InvariantCulture,
            $"Event {found.Number} made the failure likely. Of {found.Futures} random futures that begin before it, "
            + $"{found.Before:P0} fail; of those that begin after it, {found.After:P0} fail.");
        var own = found.LinesOf(finder.Failure);
        foreach (var line in own)
            yield return Timeline.Describe(line);
        var contrast = Contrast.Of(finder, found.Number).Select(rare => rare.Line).Except(own).ToArray();
        if (contrast.Length > 0)
            yield return "After that, the failing run did this, and most futures that pass did not:";
        foreach (var line in contrast)
            yield return Timeline.Describe(line);
    }
}
