using System.CommandLine;

namespace RaftKv.Torture.Soak;

/// <summary>The command <c>soak</c>.</summary>
internal static class SoakCommand
{
    public static Command Create(TextWriter output)
    {
        var minutes = new Option<double>("--minutes") { Description = "How long.", DefaultValueFactory = _ => 20 };
        var memory = new Option<int>("--memory-mb")
        {
            Description = "The memory of each member, in MiB.",
            DefaultValueFactory = _ => 300,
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
        var command = new Command("soak", "Runs a steady load, and fails if memory, files or handles keep growing.")
        {
            minutes, memory, cgroup,
        };
        command.SetAction((parsed, cancellationToken) => RunAsync(
            TimeSpan.FromMinutes(parsed.GetValue(minutes)),
            new MemoryLimit(parsed.GetValue(memory), parsed.GetValue(cgroup)?.FullName), output, cancellationToken));
        return command;
    }

    private static async Task<int> RunAsync(
        TimeSpan time, MemoryLimit limit, TextWriter output, CancellationToken cancellationToken)
    {
        var directory = Directory.CreateTempSubdirectory("raftkv-soak-").FullName;
        using var log = new EventLog(output, directory);
        log.Say("run", $"{time.TotalMinutes} min, {limit.Megabytes} MiB for each member, files in {directory}");
        try
        {
            using var soak = new SoakRun(directory, limit, time, log);
            await soak.RunAsync(cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested || log.Failure is not null)
        {
            // The verdict follows.
        }
        catch (Exception failure) when (failure is TimeoutException or HttpRequestException or TaskCanceledException)
        {
            log.Fail("run", failure.Message);
        }

        log.Say("run", log.Counts);
        return TortureCommand.Conclude(log, directory, isOver: !cancellationToken.IsCancellationRequested);
    }
}
