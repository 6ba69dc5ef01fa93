using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary><c>replay</c>: runs one seed or schedule again, if requested with its trace.</summary>
internal static class ReplayCommand
{
    public static Command Create(Scenario scenario)
    {
        var run = ScheduleArgument.Create(scenario);
        var until = ScheduleArgument.CreateUntil();
        var trace = new Option<bool>("--trace") { Description = "Print the trace: one line for each event." };
        var settings = new Option<bool>("--settings") { Description = "First print the settings that the seed drew." };
        var json = new Option<bool>("--json") { Description = "Print the result as JSON in the last line." };
        var command = new Command("replay", "Run one seed or schedule again.") { run, until, trace, settings, json };
        command.SetAction(parsed =>
        {
            using var escapes = new EscapeDetector();
            var output = parsed.InvocationConfiguration.Output;
            var schedule = ScheduleArgument.Of(parsed, run, until);
            foreach (var line in parsed.GetValue(settings) ? schedule.Settings.Describe() : [])
                output.WriteLine(line);
            SeedResult result;
            try
            {
                result = schedule.Run(parsed.GetValue(trace) ? output : null, escapes);
            }
            catch (StuckException stuck) when (parsed.GetValue(json))
            {
                var exitCode = StuckReport.Print(stuck, parsed, output);
                output.WriteLine(Json(stuck.ResultOf(schedule.Seed)));
                return exitCode;
            }

            if (result.Exception is { } exception)
                parsed.InvocationConfiguration.Error.WriteLine(exception);
            var verdict = ScenarioCommandLine.Paint(output, $"{result.Verdict}".ToLowerInvariant(), result.Verdict);
            output.WriteLine($"{schedule.Name} {verdict}"
                + (result.Violation is null ? "" : $": {result.Violation}"));
            output.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"{result.SimulatedTime.TotalSeconds:F3} simulated seconds, {result.Events} events, "
                + $"{result.Messages} messages, {result.Operations} operations "
                + $"({result.UnknownOperations} of unknown outcome){SweepReport.Elections(result.Elections)}"));
            output.WriteLine($"trace hash {result.TraceHash:x32}");
            if (result.Checks.Length > 0)
                output.WriteLine($"checked: {result.Checks}");
            if (result.Verdict == SeedVerdict.Passed)
                ScheduleArgument.ExplainPass(schedule, output);
            if (parsed.GetValue(json))
                output.WriteLine(Json(result));
            return result.Verdict switch
            {
                SeedVerdict.Passed => ExitCode.Good,
                SeedVerdict.Failed => ExitCode.Violation,
                _ => ExitCode.Undecided,
            };
        });
        return command;
    }

    private static string Json(SeedResult result) => JsonSerializer.Serialize(new
    {
        seed = result.Seed,
        verdict = result.Verdict.ToString().ToLowerInvariant(),
        violation = result.Violation,
        events = result.Events,
        messages = result.Messages,
        operations = result.Operations,
        unknownOperations = result.UnknownOperations,
        elections = result.Elections,
        simSeconds = Math.Round(result.SimulatedTime.TotalSeconds, 3),
        hash = result.TraceHash.ToString("x32", CultureInfo.InvariantCulture),
    });
}
