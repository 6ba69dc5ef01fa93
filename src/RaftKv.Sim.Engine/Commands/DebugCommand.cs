using System.CommandLine;
using RaftKv.Sim.Debugging;
using RaftKv.Sim.Programs;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary><c>debug</c>: stops a run, shows its state and continues.</summary>
internal static class DebugCommand
{
    private const double LatestSeconds = 1e9;

    public static Command Create(Scenario scenario)
    {
        var run = ScheduleArgument.Create(scenario);
        var at = NumberOption.Seconds(
            "--at", "The time of the first stop. Default: the start, or with --psql the end.", least: 0,
            most: LatestSeconds);
        var firstEvent = NumberOption.Count(
            "--event", "Stop just before the event with this number. A stuck seed names it.", 0, long.MaxValue);
        var psql = new Option<bool>("--psql")
        {
            Description = "For programs: stop without a debugger, and print the command that opens their PostgreSQL.",
        };
        var command = new Command(
            "debug",
            "Stop a run, and look at its servers, disks and messages. For programs: wait for a .NET debugger.")
        {
            run, at, firstEvent, psql,
        };
        command.SetAction(parsed =>
        {
            var output = parsed.InvocationConfiguration.Output;
            var schedule = parsed.GetRequiredValue(run);
            var programs = (schedule.Scenario as ProgramScenario)?.Options;
            var usesPsql = parsed.GetValue(psql);
            if (usesPsql && programs?.Services.Any(service => service.Kind == ServiceKind.Postgres) != true)
            {
                parsed.InvocationConfiguration.Error.WriteLine($"--psql: {schedule.Name} has no PostgreSQL service.");
                return ExitCode.WrongUsage;
            }

            if (programs is not null && parsed.GetResult(firstEvent) is not null)
            {
                parsed.InvocationConfiguration.Error.WriteLine("--event: compiled programs stop only with --at.");
                return ExitCode.WrongUsage;
            }

            var stopsAtEnd = usesPsql && parsed.GetResult(at) is null;
            var from = TimeSpan.FromSeconds(stopsAtEnd ? LatestSeconds : parsed.GetValue(at));
            long? stuckEvent = parsed.GetResult(firstEvent) is null ? null : parsed.GetValue(firstEvent);
            var result = programs switch
            {
                null => StopInWorld(schedule, from, stuckEvent, output),
                _ when usesPsql => StopForPsql(WorkerProcess.Of(programs), schedule, from, output),
                _ => StopInDebugger(WorkerProcess.Of(programs), schedule, from, output),
            };
            if (result is null)
            {
                output.WriteLine($"{schedule.Name} did not run to its end.");
                return ExitCode.Undecided;
            }

            output.WriteLine($"{schedule.Name} ends: {result.Violation ?? "every property held"}");
            return result.Verdict == SeedVerdict.Failed ? ExitCode.Violation : ExitCode.Good;
        });
        return command;
    }

    /// <summary>The run has no watchdog, because it waits for its user.</summary>
    /// <returns>Null if the user has ended it early.</returns>
    private static SeedResult? StopInWorld(Schedule schedule, TimeSpan at, long? stuckEvent, TextWriter output)
    {
        if (stuckEvent is not null)
        {
            output.WriteLine($"To see where event {stuckEvent} is stuck, attach a .NET debugger to process "
                + $"{Environment.ProcessId}, and enter 'run'. To leave, enter 'quit'.");
        }

        Debugger? debugger = null;
        var result = (schedule with { IsWatched = false }).Run(TextWriter.Null, prepare: Attach);
        return debugger is { HasQuit: true } ? null : result;

        void Attach(SimWorld world)
        {
            debugger = new(world, at, Console.In, output, stuckEvent ?? 0) { MayBeStuck = stuckEvent is not null };
            debugger.Attach();
        }
    }

    private static SeedResult StopForPsql(WorkerProcess worker, Schedule schedule, TimeSpan at, TextWriter output) =>
        worker.Run(schedule, new Breakpoint(at, ticks =>
        {
            output.WriteLine($"{schedule.Title} stands still at {Seconds.Moment(ticks)}. In another terminal, run:");
            foreach (var psql in worker.PsqlCommands)
                output.WriteLine($"  {psql}");
            output.WriteLine("When you have left psql, press Enter here to go on.");
            output.Flush();
            Console.ReadLine();
        }));

    private static SeedResult StopInDebugger(WorkerProcess worker, Schedule schedule, TimeSpan at, TextWriter output) =>
        worker.Debug(schedule, at, process =>
        {
            output.WriteLine($"Attach a .NET debugger to process {process}. The run then begins, and stops at "
                + $"{Seconds.Moment(at.Ticks)}.");
            foreach (var psql in worker.PsqlCommands)
                output.WriteLine($"You can then read the database: {psql}");
        });
}
