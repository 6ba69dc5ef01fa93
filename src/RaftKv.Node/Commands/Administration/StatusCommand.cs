using System.CommandLine;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary><c>client status</c>: prints the status of each server.</summary>
internal static class StatusCommand
{
    public static Command Create(ClientOptions options)
    {
        var command = new AdministrationCommand(
            "status",
            "Print a line for each node. Exit with 1 without a majority and a leader, or if a node has a fault.");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var report = new StatusReport();
            IReadOnlyList<string> asked = options.Addresses(parsed);
            for (; asked.Count > 0; asked = report.NotAsked())
                await AskAsync(options, parsed, asked, report, cancellationToken);
            foreach (var line in report.Lines().Concat(report.Remarks()))
                await parsed.InvocationConfiguration.Output.WriteLineAsync(line);
            if (report.AllRefuse)
                throw new UsageException("Every server refused the client. Check --cluster-id.");
            if (report.Problem() is not { } problem)
                return ExitCode.Good;
            await parsed.InvocationConfiguration.Error.WriteLineAsync(problem);
            return ExitCode.Failed;
        });
        return command;
    }

    private static async Task AskAsync(
        ClientOptions options, ParseResult parsed, IReadOnlyList<string> servers, StatusReport report,
        CancellationToken cancellationToken)
    {
        await using var clerk = options.ConnectOnce(parsed, servers);
        report.Add(await Task.WhenAll(
            servers.Select(server => ServerAnswer.AskAsync(clerk, server, cancellationToken))));
    }
}
