using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Formats;

/// <summary>
/// Reads Jepsen's EDN histories and Porcupine's key-value logs: maps of events, one after another or in a vector or
/// list. The first operation tells what was recorded.
/// </summary>
internal sealed class EdnFormat
{
    private readonly LineReader _lines;
    private readonly List<EdnEvent> _events;
    private readonly string _kind;
    private readonly string? _initial;
    private readonly string[] _functions;

    // Jepsen's tests of many registers (jepsen.independent) have pairs of a key and the value for that key.
    private readonly bool _hasPairs;

    public EdnFormat(LineReader lines, List<EdnEvent> events)
    {
        (_lines, _events) = (lines, events);
        _hasPairs = events.Exists(one =>
            one is { Type: "invoke", Function: "read" or "write", Value: { Kind: EdnKind.Sequence, Items.Count: 2 } }
                or { Type: "invoke", Function: "cas", Value.Items: [_, { Kind: EdnKind.Sequence, Items.Count: 2 }] });

        // Jepsen's own transactions use :r and :w, and their registers start absent.
        var hasShortNames = events.Exists(one => one.Value is { Kind: EdnKind.Sequence, Items: var accesses }
            && accesses.Any(access => access.Items is [{ Text: ":r" or ":w" or "r" or "w" }, ..]));
        (_kind, _initial, _functions) = events.Find(one => one.Type == "invoke")?.Function switch
        {
            "txn" => ("multi-register", hasShortNames ? null : "0", ["txn"]),
            "acquire" or "release" => (EdnWriter.Mutex, null, ["acquire", "release"]),
            "get" or "put" or "append" => ("kv", "", ["get", "put", "append"]),
            _ when _hasPairs => ("kv", null, ["read", "write", "cas"]),
            _ => (EdnWriter.Register, "0", new[] { "read", "write", "cas" }),
        };
    }

    public static RecordedHistory Read(LineReader lines, IEnumerable<EdnNode> nodes)
    {
        var events = new List<EdnEvent>();
        foreach (var node in nodes)
        {
            foreach (var item in node.Kind == EdnKind.Sequence ? node.Items : [node])
            {
                if (EdnEvent.From(item, lines) is not { } one)
                    continue;
                if (events.Count > 0 && one.Index <= events[^1].Index)
                {
                    throw lines.Malformed(
                        $"the event with :index {one.Index} follows the one with :index {events[^1].Index}", one.Line);
                }

                events.Add(one);
            }
        }

        return new EdnFormat(lines, events).Read();
    }

    private RecordedHistory Read()
    {
        var history = new ProcessHistory(_lines);
        foreach (var one in _events)
        {
            if (one.Type == "invoke")
            {
                history.Invoke(one.Process, Request(one), one.Line);
                continue;
            }

            var asked = history.Pending(one.Process, one.Line);
            if (one.Type == "info")
                history.Lose(one.Process, one.Line);
            else if (one.Type == "ok" && Answer(asked, one) is { } answer)
                history.Return(one.Process, answer, one.Line);
            else
                history.Discard(one.Process, one.Line);
        }

        return new RecordedHistory(_kind, history.ToHistory(), _initial);
    }

    private KvInput Request(EdnEvent one)
    {
        if (!_functions.Contains(one.Function))
            throw Malformed(one, $"':{one.Function}' is not supported in a history of a {_kind}");
        var (key, value) = Content(one);
        return one.Function switch
        {
            "txn" => KvInput.Transact(new(new(), new([.. Accesses(one).Select(access => access.Request)]), new())),
            "acquire" => KvInput.CompareAndSwap(key, null, EdnWriter.Taken),
            "release" => KvInput.CompareAndSwap(key, EdnWriter.Taken, null),
            "read" or "get" => KvInput.Get(key),
            "append" => KvInput.Append(key, Leaf(one, value)),
            "cas" when value is { Kind: EdnKind.Sequence, Items: [var expected, var next] } =>
                KvInput.CompareAndSwap(key, expected.IsNil ? null : Leaf(one, expected), Leaf(one, next)),
            "cas" => throw Malformed(one, "':cas' with this value is not supported"),
            _ => KvInput.Put(key, Leaf(one, value)),
        };
    }

    /// <summary>The key and the value of an event.</summary>
    private (string Key, EdnNode? Value) Content(EdnEvent one) => one.Function switch
    {
        "get" or "put" or "append" => one.Key is { Kind: EdnKind.String or EdnKind.Symbol, Text: var key }
            ? (key, one.Value)
            : throw Malformed(one, "an event without :key"),
        _ when !_hasPairs => (_kind, one.Value),
        _ => one.Value is { Kind: EdnKind.Sequence, Items: [{ Items.Count: 0 } key, var value] }
            ? (key.Text, value)
            : throw Malformed(one, "expected a pair of key and value, as in the earlier events"),
    };

    /// <summary>Reads the answer to a request. Returns null if it says nothing.</summary>
    private KvOutput? Answer(KvInput asked, EdnEvent ok)
    {
        if (Request(ok) != asked)
            throw Malformed(ok, $"process {ok.Process} completes a different operation than it invoked");
        return asked.Kind switch
        {
            KvKind.Get => Found(ok, Content(ok).Value),
            KvKind.Transact => KvOutput.Transacted(succeeded: true, [.. Accesses(ok)
                .Select(access => new KvItem(access.Request.Key, access.Answer ?? KvOutput.Done))]),
            _ => KvOutput.Done,
        };
    }

    /// <summary>
    /// The answer to a read. If registers start absent, nil means that nobody wrote the register. Otherwise it says
    /// nothing, as in Knossos.
    /// </summary>
    private KvOutput? Found(EdnEvent one, EdnNode? value) =>
        value is not { IsNil: true } ? KvOutput.Read(Leaf(one, value)) : _initial is null ? KvOutput.Read(null) : null;

    private IEnumerable<(KvInput Request, KvOutput? Answer)> Accesses(EdnEvent one)
    {
        if (one.Value is not { Kind: EdnKind.Sequence, Items: var accesses })
            throw Malformed(one, "a transaction must be a vector of reads and writes");
        foreach (var access in accesses)
        {
            if (access is not { Kind: EdnKind.Sequence, Items: [var function, var register, var value] })
                throw Malformed(one, "an access of a transaction must be [:read or :write, register, value]");
            yield return function.Text.TrimStart(':') switch
            {
                "write" or "w" => (KvInput.Put(Leaf(one, register), Leaf(one, value)), KvOutput.Done),
                "read" or "r" => (KvInput.Get(Leaf(one, register)), Found(one, value)),
                var other => throw Malformed(one, $"'{other}' is neither a read nor a write"),
            };
        }
    }

    private string Leaf(EdnEvent one, EdnNode? node) => node is { Kind: EdnKind.Symbol or EdnKind.String, IsNil: false }
        ? node.Text
        : throw Malformed(one, $"':{one.Function}' needs a number, a string or a name, not "
            + (node is { IsNil: false } ? "a collection" : "nil"));

    private MalformedHistoryException Malformed(EdnEvent one, string reason) => _lines.Malformed(reason, one.Line);
}
