using System.CommandLine;

namespace RaftKv.Node.Commands;

/// <summary><c>client transfer</c>: transfers leadership to another node.</summary>
internal static class TransferCommand
{
    public static Command Create(ClientOptions options)
    {
        var node = NodeArgument.Id("The new leader. Default: the cluster chooses.");
        node.Arity = ArgumentArity.ZeroOrOne;
        var command = new AdministrationCommand("transfer", "Transfer leadership to another node.") { node };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            await clerk.TransferLeadershipAsync(parsed.GetValue(node) is > 0 and var id ? id : null, cancellationToken);
            JsonOutput.Print(parsed, new() { ["transferred"] = true });
            return ExitCode.Good;
        });
        return command;
    }
}
