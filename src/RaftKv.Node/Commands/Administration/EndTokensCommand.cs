using System.CommandLine;
using RaftKv.Etcd.Users;
using RaftKv.Hosting;

namespace RaftKv.Node.Commands;

/// <summary><c>client end-tokens</c>: makes all clients of the etcd API log in again.</summary>
internal static class EndTokensCommand
{
    public static Command Create(ClientOptions options)
    {
        var command = new AdministrationCommand(
            "end-tokens", "End all tokens of the etcd API and their open streams, so that clients log in again.");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            var hasEnded = await TokenSecret.ReplaceAsync(clerk, new OsEntropy(), cancellationToken);
            JsonOutput.Print(
                parsed, new() { ["ended"] = hasEnded },
                hasEnded ? "All tokens have ended." : "Authentication is off, so there are no tokens.");
            return ExitCode.Good;
        });
        return command;
    }
}
