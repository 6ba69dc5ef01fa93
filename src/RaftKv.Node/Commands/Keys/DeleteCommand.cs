using System.CommandLine;

namespace RaftKv.Node.Commands;

/// <summary><c>client delete</c>: removes a key. It succeeds even if the key was absent.</summary>
internal static class DeleteCommand
{
    public static Command Create(ClientOptions options)
    {
        var key = ClientOptions.Key();
        var command = new Command("delete", "Remove a key.") { key };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            var result = await clerk.DeleteAsync(parsed.GetValue(key)!, cancellationToken);
            JsonOutput.Print(
                parsed, new() { ["deleted"] = result.Existed, ["revision"] = result.Revision },
                result.Existed ? "deleted" : "was absent");
            return ExitCode.Good;
        });
        return command;
    }
}
