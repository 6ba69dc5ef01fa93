using System.CommandLine;
using RaftKv.KeyValue;

namespace RaftKv.Node.Commands;

/// <summary><c>client delete</c>: removes a key or a prefix. It succeeds even if there is no such key.</summary>
internal static class DeleteCommand
{
    public static Command Create(ClientOptions options)
    {
        var key = ClientOptions.Key();
        var prefix = new Option<bool>("--prefix") { Description = "Remove all keys that begin with KEY, atomically." };
        var command = new Command("delete", "Remove a key, or all keys with a prefix.") { key, prefix };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            if (parsed.GetValue(prefix))
            {
                var range = new KvScan { Prefix = parsed.GetValue(key)! };
                PrintCount(parsed, await clerk.ExecuteAsync(KvRequest.DeleteRange(range), cancellationToken));
                return ExitCode.Good;
            }

            var result = await clerk.DeleteAsync(parsed.GetValue(key)!, cancellationToken);
            JsonOutput.Print(
                parsed, new() { ["deleted"] = result.Existed, ["revision"] = result.Revision },
                result.Existed ? "deleted" : "was absent");
            return ExitCode.Good;
        });
        return command;
    }

    private static void PrintCount(ParseResult parsed, KvResult result)
    {
        var count = result.Page?.Count ?? 0;
        JsonOutput.Print(
            parsed, new() { ["deleted"] = count > 0, ["count"] = count, ["revision"] = result.Revision },
            count == 1 ? "deleted 1 key" : $"deleted {count} keys");
    }
}
