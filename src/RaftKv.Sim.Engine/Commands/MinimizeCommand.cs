using System.CommandLine;
using System.Globalization;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary><c>minimize</c>: finds the smallest schedule that still violates the same property.</summary>
internal static class MinimizeCommand
{
    public static Command Create(Scenario scenario) => ScheduleArgument.WithOutput(
        new Command("minimize", "Remove everything from a schedule that its failure does not need."), scenario,
        "The file for the schedule. Default: seed-SEED.json.", Minimize);

    private static int Minimize(Schedule schedule, string? path, TextWriter output)
    {
        path ??= string.Create(CultureInfo.InvariantCulture, $"seed-{schedule.Seed}.json");
        var argument = ThisProgram.Quote(path);
        using var escapes = new EscapeDetector();
        if (Minimizer.Of(schedule, escapes) is not { } minimizer)
        {
            var missing = schedule.Until is { } text ? $", and no line of its trace contains '{text}'" : "";
            output.WriteLine($"Seed {schedule.Seed} passes{missing}; there is nothing to minimize.");
            return ExitCode.Good;
        }

        output.WriteLine($"seed {schedule.Seed} fails: {minimizer.Failure.Violation}");
        output.WriteLine($"{minimizer.Smallest.Plan!.Count} incidents at first");
        using (var interruption = new Interruption())
            minimizer.Run(ScenarioCommandLine.IsTerminal(output) ? Progress : null, () => interruption.HasOccurred);
        Progress(minimizer);
        output.WriteLine();
        if (minimizer.WasStopped)
            output.WriteLine(
                $"Interrupted, so some incidents may be needless. "
                + $"To continue, run 'minimize {argument} -o {argument}'.");

        var result = minimizer.Smallest.Run(TextWriter.Null, escapes);
        var file = ScheduleFile.Of(minimizer.Smallest, result, result.Trace);
        file.Write(path);
        output.WriteLine($"still fails: {result.Violation}");
        foreach (var incident in file.Incidents!)
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{incident.At,10:F4} s  {incident.What}"));
        output.WriteLine($"Run it again: {schedule.Scenario.Command} replay {argument}");
        return ExitCode.Violation;

        void Progress(Minimizer running) =>
            output.Write($"\r{running.Smallest.Plan!.Count} incidents left after {running.Runs} runs ");
    }
}
