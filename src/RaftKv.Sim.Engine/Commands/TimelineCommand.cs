using System.CommandLine;
using RaftKv.Sim.Timelines;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary><c>timeline</c>: draws a picture of one run.</summary>
internal static class TimelineCommand
{
    public static Command Create(Scenario scenario) => ScheduleArgument.WithOutput(
        new Command("timeline", "Draw a run as an HTML page that opens at the failure."), scenario,
        "The file to write. Default: seed-SEED.html. A name ending in .mmd gives a Mermaid diagram.", Draw);

    private static int Draw(Schedule schedule, string? path, TextWriter output)
    {
        path ??= $"{schedule.FileName}.html";
        using var escapes = new EscapeDetector();
        var result = schedule.Run(TextWriter.Null, escapes);
        var timeline = Timeline.Of(result, schedule.Plan) with { Title = schedule.Title };
        File.WriteAllText(
            path,
            path.EndsWith(".mmd", StringComparison.Ordinal) ? Mermaid.Of(timeline) : TimelinePage.Of(timeline));
        output.WriteLine(result.Violation is null
            ? $"{schedule.Name}: every property held"
            : $"{schedule.Name} fails: {result.Violation}");
        output.WriteLine($"wrote {path}");
        return ExitCode.Good;
    }
}
