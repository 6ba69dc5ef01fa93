using System.CommandLine;
using RaftKv.Hosting.Disk;
using RaftKv.Node.Startup;
using RaftKv.Server;

namespace RaftKv.Node.Commands;

/// <summary><c>inspect</c>: prints the log and the snapshots in a data directory, or the class in them.</summary>
internal static class InspectCommand
{
    public static Command Create()
    {
        var directory = ClientOptions.Text(
            "DIR", "The node's DataDirectory, or a backup for --state. Without a flag, the node should be stopped.");
        var state = new Option<bool>("--state")
        {
            Description = "Print the state of a replicated class and its pending timers, as JSON.",
        };
        var commands = new Option<bool>("--commands")
        {
            Description = "List the commands of a replicated class, with those of its kept history.",
        };
        var from = new Option<long?>("--from")
        {
            Description = "With --commands: the number of the first command.",
            HelpName = "N",
            CustomParser = result => NumberOption.Parser("--from", 1, long.MaxValue)(result),
        };
        var json = new Option<bool>(JsonOutput.Flag) { Description = "With --commands: print each as a line of JSON." };
        var command = new Command(
            "inspect", "Print each entry of a node's log, and its snapshots. This changes nothing.")
        {
            directory, state, commands, from, json,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var path = Path.GetFullPath(parsed.GetValue(directory)!);
            var inspection = new ClassInspection(
                parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error, cancellationToken);
            if (parsed.GetValue(state) && parsed.GetValue(commands))
                throw new UsageException("Give either --state or --commands.");
            if (!parsed.GetValue(commands) && parsed.GetValue(from) is not null)
                throw new UsageException("--from needs --commands.");
            if (!parsed.GetValue(commands) && !parsed.GetValue(state) && parsed.GetValue(json))
                throw new UsageException("--json needs --commands.");
            if (parsed.GetValue(state) && File.Exists(path))
                await inspection.PrintBackupAsync(path);
            else if (File.Exists(path))
                throw new UsageException($"{path} is a file. Give a DataDirectory, or --state for a backup's state.");
            else if (!Directory.Exists(path))
                throw new UsageException($"There is no directory {path}.");
            else if (parsed.GetValue(state))
                await inspection.PrintStateAsync(path);
            else if (parsed.GetValue(commands))
                await inspection.PrintCommandsAsync(path, parsed.GetValue(from) ?? 1, parsed.GetValue(json));
            else
                await PrintFilesAsync(path, parsed.InvocationConfiguration.Output, cancellationToken);
            return ExitCode.Good;
        });
        return command;
    }

    private static async Task PrintFilesAsync(string path, TextWriter output, CancellationToken cancellationToken)
    {
        var disk = new CancellableDisk(PlainFiles.OfNode(path, isReadOnly: true), cancellationToken);
        var isEmpty = true;
        await foreach (var line in StorageInspection.DescribeAsync(disk))
        {
            cancellationToken.ThrowIfCancellationRequested();
            isEmpty = false;
            await output.WriteLineAsync(line);
        }

        if (isEmpty)
            throw new UsageException($"{path} has no log and no snapshot. Give a node's DataDirectory.");
    }
}
