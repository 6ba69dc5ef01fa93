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
            "Print a line for each node. Exit with 1 if the cluster or a shard has no leader, or a node a fault.");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var report = new StatusReport();
            await using (var clerk = options.ConnectOnce(parsed, options.Addresses(parsed)))
                await report.AskAsync(clerk, cancellationToken);
            var lines = JsonOutput.IsWanted(parsed) ? [report.ToJson()] : report.Lines().Concat(report.Remarks());
            foreach (var line in lines)
                await parsed.InvocationConfiguration.Output.WriteLineAsync(line);
            if (report.AllRefuse && !report.First.Answers.Any(answer => answer.Failure!.IsServerTooOld))
                throw new UsageException("Every server refused the client. Check --cluster-id and the certificate.");
            if (report.Problem() is not { } problem)
                return ExitCode.Good;
            await parsed.InvocationConfiguration.Error.WriteLineAsync(problem);
            if (!report.HasMajority && !report.AllRefuse && !options.HasExpiredCertificate)
                await parsed.InvocationConfiguration.Error.WriteLineAsync(report.AdviceWithoutMajority);
            return ExitCode.Failed;
        });
        return command;
    }
}
