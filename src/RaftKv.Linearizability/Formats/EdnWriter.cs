using System.Text;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Formats;

/// <summary>
/// Writes histories in EDN, which <see cref="HistoryReader"/> reads. Keys that start as "" are written as Porcupine
/// does, all others as Jepsen does.
/// </summary>
internal static class EdnWriter
{
    public const string Mutex = "mutex";
    public const string Register = "cas-register";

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
        if (kind == KvKind.CompareAndSwap && value is null && history.Kind != Mutex)
            throw Unsupported("a compare-and-swap that removes a key");
        var read = outcome.Value.Value;
        return (history.Kind, history.Initial, kind) switch
        {
            (Mutex, _, KvKind.CompareAndSwap) => $":f :{(value is null ? "release" : "acquire")}, :value nil",
            (_, "", KvKind.Get) =>
                $":f :get, :key {Quoted(key)}, :value {(outcome.IsKnown ? Quoted(read ?? "") : "nil")}",
            (_, "", KvKind.Put) => $":f :put, :key {Quoted(key)}, :value {Quoted(value!)}",
            (_, "", KvKind.Append) => $":f :append, :key {Quoted(key)}, :value {Quoted(value!)}",
            (_, not "", KvKind.Get) => $":f :read, :value {Of(Leaf(read))}",
            (_, not "", KvKind.Put) => $":f :write, :value {Of(Leaf(value))}",
            (_, not "", KvKind.CompareAndSwap) => $":f :cas, :value {Of($"[{Leaf(expected)} {Leaf(value)}]")}",
            ("multi-register", _, KvKind.Transact) =>
                $":f :txn, :value [{string.Join(' ', input.Transaction!.Then.Select(Access))}]",
            _ => throw Unsupported($"{kind} on keys that start as {Leaf(history.Initial)}"),
        };

        // Registers that start as 0 are alone; others have their key in front of the value.
        string Of(string what) => history.Initial is null ? $"[{Leaf(key)} {what}]" : what;

        string Access(KvInput one, int i)
        {
            var name = one.Kind == KvKind.Put ? "write" : "read";
            var of = one.Kind == KvKind.Put ? one.Value : outcome.Value.Items?[i].Output.Value;
            return $"[:{(history.Initial is null ? name[..1] : name)} {Leaf(one.Key)} {Leaf(of)}]";
        }
    }

    private static string Leaf(string? text) => text is null ? "nil"
        : text.Length > 0 && text.All(char.IsAsciiDigit) ? text
        : Quoted(text);

    private static string Quoted(string text) => $"\"{text.Replace("\\", "\\\\").Replace("\"", "\\\"")
        .Replace("\n", "\\n").Replace("\t", "\\t").Replace("\r", "\\r")}\"";

    private static NotSupportedException Unsupported(string what) => new($"Jepsen's notation cannot express {what}");
}
