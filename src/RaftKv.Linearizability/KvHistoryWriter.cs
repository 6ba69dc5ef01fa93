using System.ComponentModel;
using System.Text;
using System.Text.Json.Nodes;
using RaftKv.Linearizability.Formats;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability;

/// <summary>Writes key-value histories as kv-history-1 JSON lines, which <see cref="HistoryReader"/> reads.</summary>
public static class KvHistoryWriter
{
    /// <summary>Writes a history of keys that start absent.</summary>
    /// <param name="history">The operations, in any order.</param>
    /// <param name="output">Receives the text; stays open.</param>
    public static void Write(IReadOnlyList<Operation<KvInput, KvOutput>> history, Stream output) =>
        Write(history, output, seed: 0, injected: "");

    /// <summary>Writes a history of a run with this seed, in which this fault was injected.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static void Write(
        IReadOnlyList<Operation<KvInput, KvOutput>> history, Stream output, long seed = 0, string injected = "")
    {
        ArgumentNullException.ThrowIfNull(history);
        ArgumentNullException.ThrowIfNull(output);
        var keys = new HashSet<string>();
        foreach (var operation in history)
            KvAccesses.AddKeys(operation.Input, keys);
        using var text = new StreamWriter(output, new UTF8Encoding(false), leaveOpen: true) { NewLine = "\n" };
        text.WriteLine(new JsonObject
        {
            ["format"] = KvHistoryFormat.Name,
            ["model"] = "kv",
            ["ops"] = history.Count,
            ["clients"] = history.Select(operation => operation.Client).Distinct().Count(),
            ["keys"] = keys.Count,
            ["seed"] = seed,
            ["injected"] = injected,
        }.ToJsonString());
        foreach (var operation in history.OrderBy(operation => operation.Call))
            text.WriteLine(KvHistoryLine.Of(operation));
    }

    /// <summary>Writes a history that was read from a file.</summary>
    /// <param name="history">
    /// The history. If the keys start with a value that no operation writes, they start absent in the file, which means
    /// the same.
    /// </param>
    /// <param name="output">Receives the text; stays open.</param>
    /// <exception cref="NotSupportedException">The format cannot express the history.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static void Write(RecordedHistory history, Stream output)
    {
        ArgumentNullException.ThrowIfNull(history);
        if (history.Model.DataType is not null)
            throw new NotSupportedException($"the model {history.Kind} cannot be converted");
        Write(
            history.Initial is { } initial
                ? [.. history.Operations.Select(operation => StartingAbsent(operation, initial))]
                : history.Operations,
            output);
    }

    private static Operation<KvInput, KvOutput> StartingAbsent(Operation<KvInput, KvOutput> operation, string initial)
    {
        var input = Request(operation.Input);
        return operation.Outcome.IsKnown
            ? new(operation.Client, input, Answer(operation.Outcome.Value), operation.Call, operation.Return)
            : new(operation.Client, input, operation.Call);

        KvInput Request(KvInput one)
        {
            if (one is { Kind: KvKind.Delete } or { Kind: KvKind.CompareAndSwap, Value: null }
                or { Kind: KvKind.CompareAndSwap, Expected: null } || (one.Kind == KvKind.Append && initial != ""))
            {
                throw new NotSupportedException(
                    $"{KvHistoryFormat.Name} cannot express '{one}' on keys that start as '{initial}'");
            }

            if (one.Value == initial)
            {
                throw new NotSupportedException(
                    $"{KvHistoryFormat.Name} cannot express keys that start as '{initial}' "
                    + $"if '{initial}' is also written");
            }

            return one with
            {
                Expected = one.Expected == initial ? null : one.Expected,
                Transaction = one.Transaction is { } transaction
                    ? transaction with { Then = new([.. transaction.Then.Select(Request)]) }
                    : null,
            };
        }

        KvOutput Answer(KvOutput one) => one.Items is { } items
            ? KvOutput.Transacted(one.Succeeded, [.. items.Select(item => item with { Output = Answer(item.Output) })])
            : !one.ShowsValue ? one
            : one.Value is null
                ? throw new NotSupportedException($"{KvHistoryFormat.Name} cannot tell nil from '{initial}'")
            : one.Value == initial ? KvOutput.Read(null) : one;
    }
}
