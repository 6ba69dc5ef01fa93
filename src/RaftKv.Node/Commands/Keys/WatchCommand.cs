using System.CommandLine;
using RaftKv.KeyValue;

namespace RaftKv.Node.Commands;

/// <summary><c>client watch</c>: prints each change of a key or of a prefix, once and in order.</summary>
internal static class WatchCommand
{
    public static Command Create(ClientOptions options)
    {
        var key = ClientOptions.Text("KEY", "The key, or with --prefix the beginning of the keys.");
        var prefix = new Option<bool>("--prefix") { Description = "Watch all keys that begin with KEY." };
        var from = new Option<long>("--from-revision", "--rev")
        {
            Description = "Begin with the changes of this revision. Default: the next one.",
            HelpName = "N",
            CustomParser = NumberOption.Parser("--from-revision", 1, long.MaxValue),
        };
        var count = NumberOption.CreateOptional(
            "--count", "End after this many changes. Default: at Ctrl+C.", 1, int.MaxValue);
        var command = new Command(
            "watch", "Print changes as they happen, a line each: REVISION, put or delete, KEY and VALUE, with tabs.")
        {
            key, prefix, from, count,
        };
        command.Validators.Add(result =>
        {
            if (result.GetResult(key) is { Tokens: [{ Value: "" }] } && !result.GetValue(prefix))
                result.AddError("KEY is empty. To watch all keys, add --prefix.");
        });
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var name = parsed.GetValue(key)!;
            var range = parsed.GetValue(prefix) ? new KvScan { Prefix = name } : KvScan.Of(name);
            var left = parsed.GetValue(count);
            await using var clerk = options.Connect(parsed);
            await using var reader = new ReaderMonitor(parsed.InvocationConfiguration.Output, cancellationToken);
            try
            {
                await foreach (var change in clerk.WatchAsync(range, parsed.GetValue(from), reader.Token))
                {
                    Print(change, parsed);
                    left--;
                    if (left == 0)
                        break;
                }
            }
            catch (OperationCanceledException) when (reader.Token.IsCancellationRequested)
            {
                // A watch normally ends with Ctrl+C, or with its reader.
            }

            return ExitCode.Good;
        });
        return command;
    }

    private static void Print(KvEvent change, ParseResult parsed)
    {
        var type = change.IsDelete ? "delete" : "put";
        var json = JsonOutput.Pair(change.Key, change.IsDelete ? default(ReadOnlyMemory<byte>?) : change.Item.Value);
        json["type"] = type;
        json["revision"] = change.Revision;
        var value = change.IsDelete ? "" : $"\t{EscapedText.Of(change.Item.Value.Span)}";
        JsonOutput.Print(parsed, json, $"{change.Revision}\t{type}\t{EscapedText.Of(change.Key.Bytes.Span)}{value}");
    }
}
