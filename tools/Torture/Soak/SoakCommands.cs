using System.CommandLine;

namespace RaftKv.Torture.Soak;

/// <summary>The commands that run members with a memory limit.</summary>
internal static class SoakCommands
{
    /// <summary>Runs a command in a directory of its own. The log has its verdict.</summary>
    public delegate Task Run(
        ParseResult parsed, string directory, MemoryLimit limit, EventLog log, CancellationToken end);

    /// <summary>The command <c>soak</c>.</summary>
    public static Command Soak(TextWriter output)
    {
        var minutes = new Option<double>("--minutes") { Description = "How long.", DefaultValueFactory = _ => 20 };
        var command = new Command("soak", "Runs a steady load, and fails if memory, files or handles keep growing.")
        {
            minutes,
        };
        return WithLimit(command, defaultMegabytes: 300, output, async (parsed, directory, limit, log, end) =>
        {
            using var run = new SoakRun(directory, limit, TimeSpan.FromMinutes(parsed.GetValue(minutes)), log);
            await run.RunAsync(end);
        });
    }

    /// <summary>The command <c>large-store</c>.</summary>
    public static Command LargeStore(TextWriter output)
    {
        var size = new Option<int>("--megabytes") { Description = "Its size.", DefaultValueFactory = _ => 1000 };
        var command = new Command("large-store", "Writes, reads, saves and copies a store larger than the memory.")
        {
            size,
        };
        return WithLimit(command, defaultMegabytes: 512, output, async (parsed, directory, limit, log, end) =>
        {
            using var run = new LargeStoreRun(directory, limit, parsed.GetValue(size), log);
            await run.RunAsync(end);
        });
    }

    /// <summary>Gives a command the options of the memory limit, and its action.</summary>
    public static Command WithLimit(Command command, int defaultMegabytes, TextWriter output, Run run)
    {
        var memory = new Option<int>("--memory-mb")
        {
            Description = "The memory of each member, in MiB.",
            DefaultValueFactory = _ => defaultMegabytes,
        };
        var cgroup = new Option<DirectoryInfo?>("--cgroup")
        {
            Description = "A memory cgroup in which each member gets one with that limit, as in a container.",
        };
        cgroup.Validators.Add(result =>
        {
            if (!File.Exists(Path.Combine(result.Tokens[0].Value, "cgroup.procs")))
                result.AddError($"--cgroup {result.Tokens[0].Value} is not the directory of a cgroup.");
        });
        command.Add(memory);
        command.Add(cgroup);
        command.SetAction((parsed, end) =>
        {
            var limit = new MemoryLimit(parsed.GetValue(memory), parsed.GetValue(cgroup)?.FullName);
            return RunAsync(run, parsed, limit, output, end);
        });
        return command;
    }

    private static async Task<int> RunAsync(
        Run run, ParseResult parsed, MemoryLimit limit, TextWriter output, CancellationToken end)
    {
        var directory = Directory.CreateTempSubdirectory("raftkv-soak-").FullName;
        using var log = new EventLog(output, directory);
        log.Say("run", $"{limit.Megabytes} MiB for each member, files in {directory}");
        try
        {
            await run(parsed, directory, limit, log, end);
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested || log.Failure is not null)
        {
            // The verdict follows.
        }
        catch (Exception failure) when (failure
            is TimeoutException or IOException or InvalidDataException or HttpRequestException or TaskCanceledException)
        {
            log.Fail("run", failure.Message);
        }

        log.Say("run", log.Counts);
        return TortureCommand.Conclude(log, directory, isOver: !end.IsCancellationRequested);
    }
}
