using System.CommandLine;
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
            var range = new KvScan
            {
                Prefix = parsed.GetValue(prefix) ?? "",
                From = parsed.GetValue(from) ?? "",
                To = parsed.GetValue(to),
            };
            while (left != 0 && !reader.HasGone)
            {
                var page = await clerk.ScanAsync(range with { Limit = left ?? 0 }, cancellationToken);
                foreach (var (key, value) in page.Items)
                {
                    var line = $"{EscapedText.Of(key.Bytes.Span)}\t{EscapedText.Of(value.Span)}";
                    JsonOutput.Print(parsed, JsonOutput.Pair(key, value), line);
                }

                left -= page.Items.Count;
                if (page.Next is null)
                    break;
                range = range with { From = page.Next };
            }

            return ExitCode.Good;
        });
        return command;
    }
}
