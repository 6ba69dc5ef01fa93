using System.CommandLine;
using RaftKv.Node.Startup;
using RaftKv.Storage;

namespace RaftKv.Node.Commands;

/// <summary>
/// <c>serve</c> runs one node until Ctrl+C, SIGTERM or a fault. <c>init</c> makes the data directory of a node that
/// founds a cluster. Both take the same options.
/// </summary>
internal static class ServeCommand
{
    public static Command Create()
    {
        var print = new Option<bool>("--print-config") { Description = "Print the options in force and exit." };
        var join = new Option<bool>("--join")
        {
            Description = "Start a new node with an empty data directory. It waits until the cluster adds it.",
        };
        var untilEndOfInput = new Option<bool>("--until-end-of-input")
        {
            Description = "Also stop when standard input ends, for example because the parent process died.",
        };
        var command = new Command("serve", "Run one node.");
        var flags = new NodeFlags();
        flags.AddTo(command, join, print, untilEndOfInput);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var options = flags.Load(parsed);
            if (parsed.GetValue(print))
            {
                await parsed.InvocationConfiguration.Output.WriteLineAsync(NodeOptionsLoader.ToJson(options));
                return ExitCode.Good;
            }

            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            if (parsed.GetValue(untilEndOfInput))
                _ = StopAtEndOfInputAsync(stop);
            return ExitCodeOf(await NodeHost.RunAsync(options, parsed.GetValue(join), stop.Token));
        });
        return command;
    }

    /// <summary>The exit code of a node that a fault has stopped, or none.</summary>
    public static int ExitCodeOf(Exception? fault) => fault switch
    {
        null => ExitCode.Good,
        // The directory belongs to another node or has no data: an option names the wrong directory.
        ForeignStorageException or MissingStorageException => ExitCode.Usage,
        _ => ExitCode.Failed,
    };

    public static Command CreateInit()
    {
        var command = new Command("init", "Make a node's data directory to create a new cluster.");
        var flags = new NodeFlags();
        flags.AddTo(command);
        command.SetAction(async (parsed, _) =>
        {
            await NodeHost.InitAsync(flags.Load(parsed));
            return ExitCode.Good;
        });
        return command;
    }

    private static async Task StopAtEndOfInputAsync(CancellationTokenSource stop)
    {
        await using var input = Console.OpenStandardInput();
        var ignored = new byte[256];
        while (await input.ReadAsync(ignored) > 0)
        {
        }

        await stop.CancelAsync();
    }
}
