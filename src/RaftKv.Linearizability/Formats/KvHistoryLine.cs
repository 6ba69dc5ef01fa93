using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Formats;

/// <summary>
/// Reads and writes the operations of kv-history-1. The operations of a transaction have the fields of a request only.
/// </summary>
internal static class KvHistoryLine
{
    private const string NeverReturned = "null stands for a call that never returned";

    private static readonly JsonSerializerOptions _readable = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    // In the order of KvKind.
    private static readonly string[] _kinds = ["get", "put", "append", "delete", "cas", "scan", "txn"];
    private static readonly string[] _signs = ["=", "!=", "<", ">"];

    /// <summary>Reads an operation.</summary>
    /// <exception cref="FormatException">The object is not an operation.</exception>
    public static Operation<KvInput, KvOutput> Parse(Datum line)
    {
        var fields = new Fields(line);
        var input = Request(ref fields, isLine: true);
        var client = (int)Number(Unquoted(fields.Take("c")), "c", int.MinValue, int.MaxValue);
        if (fields.Take("t") is not { IsPair: true, Items: var times })
            throw new FormatException("'t' is not [call, return]");
        var call = Number(times[0], "t");
        var (hasResult, isWrite) = (input.Kind is KvKind.CompareAndSwap or KvKind.Transact,
            input.Kind is KvKind.Put or KvKind.Append or KvKind.Delete);
        var succeeded = hasResult ? fields.TakeIfPresent("r") : null;
        var observed = isWrite ? null : fields.TakeIfPresent("o");
        fields.CheckNoneIsLeft();
        if (times[1].IsNil)
        {
            return succeeded?.IsNil != false && observed?.IsNil != false
                ? new(client, input, call)
                : throw new FormatException("an operation without a return has no answer");
        }

        if (times[1].Whole is not { } @return || @return == long.MaxValue)
            throw new FormatException(
                $"'t' needs a whole number below {long.MaxValue} as the return, not {times[1]}; {NeverReturned}");
        if (@return < call)
            throw new FormatException($"cannot return at {@return} after a call at {call}; {NeverReturned}");
        if (hasResult && succeeded is null)
            throw new FormatException($"the answer to a {fields.Kind} needs 'r'");
        if (!isWrite && input.Kind != KvKind.CompareAndSwap && observed is null)
            throw new FormatException($"the answer to a {fields.Kind} needs 'o'");
        return new(client, input, Answer(input, succeeded is null || Truth(succeeded, "r"), observed), call, @return);
    }

    /// <summary>Takes the fields of a request.</summary>
    private static KvInput Request(ref Fields fields, bool isLine)
    {
        var name = fields.Take("f");
        fields.Kind = name.Text;
        var kind = (KvKind)Array.IndexOf(_kinds, name.Text);
        var key = kind < KvKind.Transact ? Text(fields.Take("k"), "k") : "";
        return kind switch
        {
            KvKind.Get => KvInput.Get(key),
            KvKind.Delete => KvInput.Delete(key),
            KvKind.Put => KvInput.Put(key, Text(fields.Take("v"), "v")),
            KvKind.Append => KvInput.Append(key, Text(fields.Take("v"), "v")),
            KvKind.CompareAndSwap =>
                KvInput.CompareAndSwap(key, TextOrNull(fields.Take("e"), "e"), TextOrNull(fields.Take("v"), "v")),
            KvKind.Scan => KvInput.Scan(
                key,
                TextOrNull(fields.Take("e"), "e"),
                fields.TakeIfPresent("n") is { } limit ? (int)Number(limit, "n", 1, int.MaxValue) : 0),
            KvKind.Transact when isLine => KvInput.Transact(new KvTransaction(
                new(Array.ConvertAll(Items(fields.TakeIfPresent("if"), "if"), Condition)),
                new(Array.ConvertAll(Items(fields.Take("then"), "then"), Inner)),
                new(Array.ConvertAll(Items(fields.TakeIfPresent("else"), "else"), Inner)))),
            KvKind.Transact => throw new FormatException("a txn cannot contain a txn"),
            _ => throw new FormatException($"unknown operation {name} in 'f': use {string.Join(", ", _kinds)}"),
        };
    }

    private static KvInput Inner(Datum operation)
    {
        var fields = new Fields(operation);
        var request = Request(ref fields, isLine: false);
        fields.CheckNoneIsLeft();
        return request;
    }

    private static KvCompare Condition(Datum condition) =>
        Items(condition, "if") is [var key, var name, var value] && Array.IndexOf(_signs, name.Text) is >= 0 and var at
            ? new(Text(key, "if"), (KvComparison)at, TextOrNull(value, "if"))
            : throw new FormatException($"a condition is [key, sign, value] with one of {string.Join(" ", _signs)}");

    private static KvOutput Answer(in KvInput input, bool succeeded, Datum? observed)
    {
        if (input.Transaction is { } transaction)
            return Answers(transaction.Branch(succeeded), succeeded, Items(observed, "o"));
        if (observed is null)
            return succeeded ? KvOutput.Done : KvOutput.Mismatch;
        return input.Kind != KvKind.CompareAndSwap ? Answer(input, observed)
            : succeeded ? throw new FormatException("a cas that succeeded has no 'o'")
            : KvOutput.Found(TextOrNull(observed, "o"));
    }

    private static KvOutput Answers(ValueList<KvInput> operations, bool succeeded, Datum[] answers) =>
        operations.Count == answers.Length
            ? KvOutput.Transacted(
                succeeded, [.. operations.Select((one, i) => new KvItem(one.Key, Answer(one, answers[i])))])
            : throw new FormatException($"'o' has {answers.Length} answers for {operations.Count} operations");

    /// <summary>Reads an answer as it stands in the answer to a transaction.</summary>
    private static KvOutput Answer(in KvInput input, Datum answer) => input.Kind switch
    {
        KvKind.Get => KvOutput.Read(TextOrNull(answer, "o")),
        KvKind.CompareAndSwap when answer.Kind == DatumKind.Vector => answer.Items is [var found]
            ? KvOutput.Found(TextOrNull(found, "o"))
            : throw new FormatException("the answer to a cas is not true, false or [value found]"),
        KvKind.CompareAndSwap => Truth(answer, "o") ? KvOutput.Done : KvOutput.Mismatch,
        KvKind.Scan => KvOutput.Scanned([.. Items(answer, "o").Select(pair => pair.IsPair
            ? KvItem.Of(Text(pair.Items[0], "o"), Text(pair.Items[1], "o"))
            : throw new FormatException("the answer to a scan is not an array of [key, value]"))]),
        _ => answer.IsNil ? KvOutput.Done : throw new FormatException("the answer to a write is not null"),
    };

    private static Datum Unquoted(Datum number) =>
        number is { Kind: DatumKind.String, Text.Length: > 0 } && number.Text.All(char.IsAsciiDigit)
            ? new(DatumKind.Symbol, number.Text, [])
            : number;

    private static FormatException Needs(string field, string what, Datum found) =>
        new($"'{field}' needs {what}, not {(found.IsNil ? "null" : found)}");

    private static Datum[] Items(Datum? array, string field) =>
        array is null ? [] : array.Kind == DatumKind.Vector ? array.Items : throw Needs(field, "an array", array);

    private static bool Truth(Datum value, string field) => value is { Kind: DatumKind.Symbol, Text: "true" or "false" }
        ? value.Text == "true"
        : throw Needs(field, "true or false", value);

    public static long Number(Datum number, string field, long min = long.MinValue, long max = long.MaxValue - 1) =>
        number.Whole is { } value && value >= min && value <= max
            ? value
            : throw Needs(field, $"a whole number from {min} to {max}", number);

    private static string? TextOrNull(Datum value, string field) => value.IsNil ? null : Text(value, field);

    private static string Text(Datum value, string field) =>
        value.Kind == DatumKind.String ? value.Text : throw Needs(field, "a string", value);

    /// <summary>Writes an operation as a line.</summary>
    public static string Of(in Operation<KvInput, KvOutput> operation)
    {
        var input = operation.Input.CoveredBy(operation.Outcome);
        var line = new JsonObject { ["c"] = operation.Client };
        AddRequest(line, input);
        if (operation.Outcome is { IsKnown: true, Value: var output })
        {
            if (input.Kind is KvKind.CompareAndSwap or KvKind.Transact)
                line["r"] = output.Succeeded;
            if (input.Transaction?.Branch(output.Succeeded) is { } operations)
                line["o"] = new JsonArray([.. operations.Select((one, i) => Answer(one, output.Items![i].Output))]);
            else if (output.ShowsValue)
                line["o"] = output.Value;
            else if (input.Kind == KvKind.Scan)
                line["o"] = Answer(input, output);
        }

        line["t"] = new JsonArray(operation.Call, operation.Outcome.IsKnown ? operation.Return : null);
        return line.ToJsonString(_readable);
    }

    private static JsonObject AddRequest(JsonObject to, KvInput input)
    {
        var (kind, key, value, expected) = input;
        to["f"] = _kinds[(int)kind];
        if (input.Transaction is { } transaction)
        {
            to["if"] = new JsonArray([.. transaction.Compares.Select(one =>
                new JsonArray(one.Key, _signs[(int)one.Comparison], one.Value))]);
            to["then"] = new JsonArray([.. transaction.Then.Select(one => AddRequest([], one))]);
            to["else"] = new JsonArray([.. transaction.Else.Select(one => AddRequest([], one))]);
            return to;
        }

        to["k"] = key;
        if (kind is KvKind.CompareAndSwap or KvKind.Scan)
            to["e"] = expected;
        if (kind is KvKind.Put or KvKind.Append or KvKind.CompareAndSwap)
            to["v"] = value;
        if (input.Limit > 0)
            to["n"] = input.Limit;
        return to;
    }

    private static JsonNode? Answer(KvInput input, KvOutput output) => input.Kind switch
    {
        KvKind.Scan => new JsonArray([.. output.Items!.Select(item => new JsonArray(item.Key, item.Output.Value))]),
        KvKind.CompareAndSwap when output.ShowsValue => new JsonArray(output.Value),
        KvKind.CompareAndSwap => output.Succeeded,
        KvKind.Get when !output.ShowsValue =>
            throw new NotSupportedException($"{KvHistoryFormat.Name} cannot express a read that says nothing"),
        _ => output.Value,
    };
}
