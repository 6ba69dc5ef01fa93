using System.CommandLine;
using RaftKv.Fixtures.Processes;
using RaftKv.Torture.Drills;
using RaftKv.Torture.Loads;
using RaftKv.Torture.Soak;

namespace RaftKv.Torture;

/// <summary>The command line.</summary>
internal static class TortureCommand
{
    /// <summary>Runs the command.</summary>
    /// <returns>0: all was well; 1: something failed; 2: wrong usage; 3: stopped before the end.</returns>
    public static async Task<int> RunAsync(string[] arguments, TextWriter output, TextWriter error)
    {
        var minutes = new Option<double>("--minutes")
        {
            Description = "How long.",
            DefaultValueFactory = _ => 1,
        };
        var seed = new Option<int>("--seed")
        {
            Description = "Chooses the faults. Their effects differ from run to run all the same.",
            DefaultValueFactory = _ => Random.Shared.Next(),
        };
        var electionTimeout = new Option<int>("--election-timeout-ms")
        {
            Description = "The nodes' election time-out.",
            DefaultValueFactory = _ => 1000,
        };
        var olderBuild = new Option<string?>("--upgrade-from")
        {
            Description = "The folder of an older build. Clusters begin with it, are upgraded, and return to it.",
        };
        var noRollback = new Option<bool>("--no-rollback")
        {
            Description = "Upgraded clusters do not return to the older build.",
        };
        var leaseReads = new Option<bool>("--lease-reads")
        {
            Description = "Leaders answer reads by their lease.",
        };
        var command = new RootCommand("Runs a real cluster under faults and checks what its clients see.")
        {
            minutes, seed, electionTimeout, olderBuild, noRollback, leaseReads,
            SoakCommands.Soak(output), SoakCommands.LargeStore(output),
            LoadCommands.Loads(output), LoadCommands.Turns(output), new DrillCommand(output),
        };
        command.SetAction((parsed, cancellationToken) => RunAsync(
            TimeSpan.FromMinutes(parsed.GetValue(minutes)), parsed.GetValue(seed), parsed.GetValue(electionTimeout),
            parsed.GetValue(olderBuild), !parsed.GetValue(noRollback), parsed.GetValue(leaseReads), output,
            cancellationToken));
        var parsed = command.Parse(arguments);
        var exitCode = await parsed.InvokeAsync(new InvocationConfiguration
        {
            Output = output,
            Error = error,
            ProcessTerminationTimeout = TimeSpan.FromSeconds(30),
        });
        return parsed.Errors.Count > 0 ? 2 : exitCode;
    }

    private static async Task<int> RunAsync(
        TimeSpan time, int seed, int electionTimeoutMs, string? olderBuild, bool rollsBack, bool leaseReads,
        TextWriter output, CancellationToken cancellationToken)
    {
        var directory = Directory.CreateTempSubdirectory("raftkv-torture-").FullName;
        using var log = new EventLog(output, directory);
        log.Say("run", $"seed {seed}, {time.TotalMinutes} min, files in {directory}");
        if (DiskFaultLibrary.Missing is { } missing)
            log.Say("run", $"without disk errors: {missing}");
        using var cluster = new TestedCluster(directory, electionTimeoutMs, olderBuild, log)
        {
            LeaseReads = leaseReads,
        };
        var run = new TortureRun(cluster, log, directory, seed) { RollsBack = rollsBack };
        var running = run.RunAsync(time);
        var isOver = await Task.WhenAny(running, Task.Delay(Timeout.Infinite, cancellationToken)) == running;
        cluster.Dispose();
        log.Say("run", $"{run.Rounds} rounds with {log.Counts}");
        return Conclude(log, directory, isOver);
    }

    /// <summary>Gives the verdict, and deletes the files unless something failed.</summary>
    /// <returns>The exit code.</returns>
    public static int Conclude(EventLog log, string directory, bool isOver)
    {
        if (log.Failure is { } failure)
        {
            log.Say("run", $"FAILED: {failure}");
            log.Say("run", $"see {directory}");
            return 1;
        }

        log.Say("run", isOver ? "PASSED" : "STOPPED before the end");
        Directory.Delete(directory, recursive: true);
        return isOver ? 0 : 3;
    }
}
