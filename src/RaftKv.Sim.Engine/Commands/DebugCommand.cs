using System.CommandLine;
using RaftKv.Sim.Debugging;
using RaftKv.Sim.Programs;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary><c>debug</c>: stops a run, shows its state and continues.</summary>
internal static class DebugCommand
{
    public static Command Create(Scenario scenario)
    {
        var run = ScheduleArgument.Create(scenario);
        var at = NumberOption.Seconds("--at", "The time of the first stop. Default: the start.", least: 0, most: 1e9);
        var command = new Command(
            "debug",
            "Stop a run, and look at its servers, disks and messages. For programs: wait for a .NET debugger.")
        {
            run, at,
        };
        command.SetAction(parsed =>
        {
            var output = parsed.InvocationConfiguration.Output;
            var from = TimeSpan.FromSeconds(parsed.GetValue(at));
            var schedule = parsed.GetRequiredValue(run);
            var result = schedule.Scenario is ProgramScenario { Options: var programs }
                ? WorkerProcess.Of(programs).Debug(schedule, from, process => output.WriteLine(
                    $"Attach a .NET debugger to process {process}. The run then begins, and stops at "
                    + $"{Seconds.Moment(from.Ticks)}."))
                : schedule.Run(
                    TextWriter.Null, prepare: world => new Debugger(world, from, Console.In, output).Attach());
            output.WriteLine($"{schedule.Name} ends: {result.Violation ?? "every property held"}");
            return result.Verdict == SeedVerdict.Failed ? ExitCode.Violation : ExitCode.Good;
        });
        return command;
    }
}
