using System.CommandLine;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Node.Commands;

/// <summary><c>client scan</c>: prints keys and values in key order, page by page.</summary>
internal static class ScanCommand
{
    public static Command Create(ClientOptions options)
    {
        var prefix = ClientOptions.Text("PREFIX", "Only keys with this prefix.");
        prefix.Arity = ArgumentArity.ZeroOrOne;
        var from = ClientOptions.TextOption("--from", "KEY", "The first key.");
        var to = ClientOptions.TextOption("--to", "KEY", "The end of the range; this key is not printed.");
        var limit = NumberOption.CreateOptional("--limit", "Maximum number of keys. Default: all.", 1, int.MaxValue);
        var command = new Command(
            "scan",
            "Print keys and values in order, a line each: KEY, a tab, VALUE, with \\t \\n \\r \\\\ \\xHH in them.")
        {
            prefix,
            from,
            to,
            limit,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var clerk = options.Connect(parsed);
            await using var reader = new ReaderMonitor(parsed.InvocationConfiguration.Output, cancellationToken);
            var left = parsed.GetValue(limit);
            KvScan? range = new()
            {
                Prefix = parsed.GetValue(prefix) ?? "",
                From = parsed.GetValue(from) ?? "",
                To = parsed.GetValue(to),
            };
            while (range is not null && left != 0 && !reader.HasGone)
            {
                var page = await ReadPageAsync(clerk, range with { Limit = left ?? 0 }, cancellationToken);
                foreach (var (key, value) in page.Items)
                {
                    var line = $"{EscapedText.Of(key.Bytes.Span)}\t{EscapedText.Of(value.Span)}";
                    JsonOutput.Print(parsed, JsonOutput.Pair(key, value), line);
                }

                left -= page.Items.Count;
                range = page.RestOf(range);
            }

            return ExitCode.Good;
        });
        return command;
    }

    private static async Task<ScanPage> ReadPageAsync(Clerk clerk, KvScan range, CancellationToken cancellationToken)
    {
        try
        {
            return await clerk.ScanAsync(range, cancellationToken);
        }
        catch (KvRejectedException refused) when (refused.Refusal?.Reason == KvReason.Compacted)
        {
            throw new IOException(
                $"The output ends before {range.From.Quoted()}, because the store has compacted the revision that it "
                + "shows. Scan again into a file, so that no slow reader holds it up, or let the store keep more "
                + "history.",
                refused);
        }
    }
}
