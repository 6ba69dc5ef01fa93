using System.CommandLine;
using RaftKv.Hosting.Disk;
using RaftKv.Node.Startup;
using RaftKv.Server;

namespace RaftKv.Node.Commands;

/// <summary><c>inspect</c>: prints the log and the snapshots in a data directory.</summary>
internal static class InspectCommand
{
    public static Command Create()
    {
        var directory = ClientOptions.Text("DIR", "The node's DataDirectory. The node should be stopped.");
        var command = new Command(
            "inspect", "Print each entry of a node's log, and its snapshots. This changes nothing.") { directory };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var path = Path.GetFullPath(parsed.GetValue(directory)!);
            if (!Directory.Exists(path))
                throw new UsageException($"There is no directory {path}.");
            var lines = StorageInspection.DescribeAsync(PlainFiles.OfNode(path, isReadOnly: true));
            var isEmpty = true;
            await foreach (var line in lines.WithCancellation(cancellationToken))
            {
                isEmpty = false;
                await parsed.InvocationConfiguration.Output.WriteLineAsync(line);
            }

            return isEmpty
                ? throw new UsageException($"{path} has no log and no snapshot. Give a node's DataDirectory.")
                : ExitCode.Good;
        });
        return command;
    }
}
