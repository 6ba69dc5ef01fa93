using System.CommandLine;
using System.Text;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Node.Commands;

/// <summary><c>client trust</c>: gives all servers of a class the state of one.</summary>
internal static class TrustCommand
{
    public static Command Create(ClientOptions options)
    {
        var node = NodeArgument.Id("The server whose state all others take.");
        var command = new AdministrationCommand("trust", "Give all servers of a class the state of one.") { node };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            var request = TrustRequest.For(new NodeId(parsed.GetValue(node)));
            var result = await clerk.ExecuteAsync(request, cancellationToken);
            var outcome = Encoding.UTF8.GetString(result.Value.GetValueOrDefault().Span);
            JsonOutput.Print(parsed, new() { ["outcome"] = outcome }, outcome);
            return ExitCode.Good;
        });
        return command;
    }
}
