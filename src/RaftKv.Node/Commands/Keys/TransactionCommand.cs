using System.CommandLine;
using System.Text.Json.Nodes;

namespace RaftKv.Node.Commands;

/// <summary><c>client txn</c>: runs a transaction and prints the values that it read.</summary>
internal static class TransactionCommand
{
    public static Command Create(ClientOptions options)
    {
        var words = new Argument<string[]>("STEP")
        {
            Arity = ArgumentArity.OneOrMore,
            Description = "if KEY=VALUE !KEY ... then get:KEY put:KEY=VALUE append:KEY=VALUE delete:KEY ... else ...",
        };
        words.Validators.Add(result => ClientOptions.RequireText(result, "STEP"));
        var command = new QuestionCommand(
            "txn", "Run a transaction. Exit with 0 if its conditions hold, otherwise with 1. !KEY: KEY is absent.")
        {
            words,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var transaction = TransactionText.Parse(parsed.GetValue(words)!);
            await using var clerk = options.Connect(parsed);
            var result = await clerk.TransactAsync(transaction, cancellationToken);
            var operations = result.Succeeded ? transaction.Then : transaction.Else;
            var reads = new JsonArray();
            var lines = new List<string>();
            foreach (var (operation, answer) in operations.Zip(result.Results).Where(step => step.First.IsReadOnly))
            {
                reads.Add((JsonNode)JsonOutput.Pair(operation.Key, answer.Value));
                var key = EscapedText.Of(operation.Key.Bytes.Span);
                lines.Add(answer.Value is { } value ? $"{key}\t{EscapedText.Of(value.Span)}" : $"{key} is absent");
            }

            var json = new JsonObject { ["succeeded"] = result.Succeeded, ["revision"] = result.Revision };
            json["reads"] = reads;
            JsonOutput.Print(parsed, json, lines);
            return result.Succeeded ? ExitCode.Good : ExitCode.Failed;
        });
        return command;
    }
}
