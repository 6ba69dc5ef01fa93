using System.CommandLine;
using System.Globalization;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary><c>minimize</c>: finds the smallest schedule that still violates the same property.</summary>
internal static class MinimizeCommand
{
    public static Command Create()
    {
        var run = ScheduleArgument.Create();
        var until = ScheduleArgument.CreateUntil();
        var output = new Option<string?>("--output", "-o")
        {
            Description = "The file for the schedule. Default: seed-SEED.json.",
            HelpName = "FILE",
        };
        var command = new Command("minimize", "Remove everything from a schedule that its failure does not need.")
        {
            run, until, output,
        };
        command.SetAction(parsed => Minimize(ScheduleArgument.Of(parsed, run, until), parsed.GetValue(output)));
        return command;
    }

    private static int Minimize(Schedule schedule, string? path)
    {
        path ??= string.Create(CultureInfo.InvariantCulture, $"seed-{schedule.Seed}.json");
        using var escapes = new EscapeDetector();
        if (Minimizer.Of(schedule, escapes) is not { } minimizer)
        {
            Console.WriteLine($"Seed {schedule.Seed} passes; there is nothing to minimize.");
            return ExitCode.Good;
        }

        Console.WriteLine($"seed {schedule.Seed} fails: {minimizer.Failure.Violation}");
        Console.WriteLine($"{minimizer.Smallest.Plan!.Count} incidents at first");
        using (var interruption = new Interruption())
            minimizer.Run(Console.IsOutputRedirected ? null : Progress, () => interruption.HasOccurred);
        Progress(minimizer);
        Console.WriteLine();
        if (minimizer.WasStopped)
            Console.WriteLine(
                $"Interrupted, so some incidents may be needless. To continue, run 'minimize {path} -o {path}'.");

        var result = Simulation.Run(minimizer.Smallest, TextWriter.Null, escapes);
        var file = ScheduleFile.Of(minimizer.Smallest, result, result.Trace);
        file.Write(path);
        Console.WriteLine($"still fails: {result.Violation}");
        foreach (var incident in file.Incidents!)
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{incident.At,10:F4} s  {incident.What}"));
        Console.WriteLine($"Run it again: dotnet run -c Release --project src/RaftKv.Sim -- replay {path}");
        return ExitCode.Violation;
    }

    private static void Progress(Minimizer minimizer) => Console.Write(
        $"\r{minimizer.Smallest.Plan!.Count} incidents left after {minimizer.Runs} runs ");
}
