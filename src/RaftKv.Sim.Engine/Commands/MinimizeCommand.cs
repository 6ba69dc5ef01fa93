using System.CommandLine;
using System.Globalization;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.Programs;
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
        path ??= $"{schedule.FileName}.json";
        var argument = ThisProgram.Quote(path);
        using var escapes = new EscapeDetector();
        if (Minimizer.Of(schedule, escapes) is not { } minimizer)
        {
            var missing = schedule.Until is { } text ? $", and no line of its trace contains '{text}'" : "";
            output.WriteLine($"{schedule.Title} passes{missing}; there is nothing to minimize.");
            ScheduleArgument.ExplainPass(schedule, output);
            return ExitCode.Good;
        }

        ScheduleFile.RequireWritable(path);
        output.WriteLine($"{schedule.Name} fails: {minimizer.Failure.Violation}");
        var total = minimizer.Smallest.Plan!.Count;
        output.WriteLine($"{SweepReport.Count(total, "incident")} at first");
        try
        {
            using var interruption = new Interruption();
            using var progress = new ProgressLines(
                output, () => $"{minimizer.Smallest.Plan!.Count} of {total} incidents left, {minimizer.Runs} runs");
            minimizer.Run(mustStop: () => interruption.HasOccurred);
        }
        catch (StuckException)
        {
            ScheduleFile.Of(minimizer.Smallest, minimizer.Failure, []).Write(path);
            output.WriteLine($"{argument} has the smallest schedule so far. A smaller one is stuck:");
            throw;
        }

        var needed = SweepReport.Count(minimizer.Smallest.Plan!.Count, "incident");
        output.WriteLine($"\r{needed} left after {minimizer.Runs} runs ");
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
        if (schedule is { Scenario: ProgramScenario { Options: var options }, Until: null } && !minimizer.WasStopped)
            PrintScript(options, result, output);
        return ExitCode.Violation;
    }

    private static void PrintScript(ProgramOptions options, SeedResult failure, TextWriter output)
    {
        using var interruption = new Interruption();
        var search = new ScriptSearch(options, (system, seed) =>
            WorkerProcess.Of(options).Run(WorkerRequest.Of(system.ScheduleOf(seed)) with { Options = system }));
        foreach (var line in search.Describe(failure, () => interruption.HasOccurred))
            output.WriteLine(line);
    }
}
