using System.Text;
using RaftKv.Linearizability.Jepsen;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Formats;

/// <summary>
/// Writes histories in EDN, which <see cref="HistoryReader"/> reads. Keys that start as "" are written as Porcupine
/// does, all others as Jepsen does.
/// </summary>
internal static class EdnWriter
{
    /// <summary>The value of a mutex that is taken. A free mutex is absent.</summary>
    public const string Taken = "taken";

    /// <summary>Writes a history.</summary>
    /// <param name="history">The history.</param>
    /// <param name="output">Receives the text; stays open.</param>
    /// <exception cref="NotSupportedException">The format does not support these operations.</exception>
    public static void Write(RecordedHistory history, Stream output)
    {
        ArgumentNullException.ThrowIfNull(history);
        ArgumentNullException.ThrowIfNull(output);

        if (history.Model.DataType is not null)
            throw new NotSupportedException($"the model {history.Kind} cannot be converted");

        // Intervals are closed, so calls come first at equal times.
        var operations = history.Operations;
        var events = new List<(long Time, bool IsReturn, int Index)>();
        for (var i = 0; i < operations.Count; i++)
        {
            events.Add((operations[i].Call, false, i));
            if (operations[i].Outcome.IsKnown)
                events.Add((operations[i].Return, true, i));
        }

        events.Sort();

        // A process has one operation at a time, and none after one of unknown outcome. So a client may need several.
        var processes = new int[operations.Count];
        var busy = new HashSet<int>();
        var next = operations.Select(operation => operation.Client).DefaultIfEmpty().Max() + 1;
        using var text = new StreamWriter(output, new UTF8Encoding(false), leaveOpen: true) { NewLine = "\n" };
        foreach (var (_, isReturn, i) in events)
        {
            if (isReturn)
                busy.Remove(processes[i]);
            else
                processes[i] = busy.Add(operations[i].Client) ? operations[i].Client : next++;
            var (type, outcome) = isReturn ? (":ok", operations[i].Outcome) : (":invoke", default);
            var content = Content(history, operations[i].Input, outcome);
            text.WriteLine($"{{:process {processes[i]}, :type {type}, {content}}}");
        }
    }

    private static string Content(RecordedHistory history, KvInput input, Outcome<KvOutput> outcome)
    {
        var (kind, key, value, expected) = input;
        if (kind == KvKind.CompareAndSwap && outcome is { IsKnown: true, Value.Succeeded: false })
            throw Unsupported("a failed compare-and-swap");
        var read = outcome.Value.Value;
        return (history.Kind, history.Initial, kind) switch
        {
            (Workloads.Mutex, _, KvKind.CompareAndSwap) =>
                $":f :{(value is null ? "release" : "acquire")}, :value {Of("nil")}",
            (Workloads.Kv, "", KvKind.Get) =>
                $":f :get, :key {Quoted(key)}, :value {(outcome.IsKnown ? Quoted(read ?? "") : "nil")}",
            (Workloads.Kv, "", KvKind.Put) => $":f :put, :key {Quoted(key)}, :value {Quoted(value!)}",
            (Workloads.Kv, "", KvKind.Append) => $":f :append, :key {Quoted(key)}, :value {Quoted(value!)}",
            (_, not "", KvKind.Get) => $":f :read, :value {Of(Leaf(read))}",
            (_, not "", KvKind.Put or KvKind.Delete) => $":f :write, :value {Of(Leaf(value))}",
            (_, not "", KvKind.CompareAndSwap) => $":f :cas, :value {Of($"[{Leaf(expected)} {Leaf(value)}]")}",
            (Workloads.MultiRegister, _, KvKind.Transact) =>
                $":f :txn, :value [{string.Join(' ', input.Transaction!.Then.Select(Access))}]",
            _ => throw Unsupported($"{kind} on keys that start as {Leaf(history.Initial)}"),
        };

        // A single register whose reads of nil count is written as an independent one, where they do.
        string Of(string what) => key == history.Kind && (history.IgnoresNil || key == Workloads.Mutex)
            ? what
            : $"[{Leaf(key)} {what}]";

        string Access(KvInput one, int i)
        {
            var name = one.Kind != KvKind.Get ? "write" : "read";
            var of = one.Kind != KvKind.Get ? one.Value : outcome.Value.Items?[i].Output.Value;
            return $"[:{(history.IgnoresNil ? name : name[..1])} {Leaf(one.Key)} {Leaf(of)}]";
        }
    }

    private static string Leaf(string? text) => text is null ? "nil"
        : text is "0" or [not '0', ..] && text.Length < 19 && text.All(char.IsAsciiDigit) ? text
        : Quoted(text);

    private static string Quoted(string text) => Datum.Quoted(text);

    private static NotSupportedException Unsupported(string what) => new($"Jepsen's notation cannot express {what}");
}
