using System.Globalization;
using System.Text;
using RaftKv.Linearizability.DataTypes;
using RaftKv.Linearizability.Formats;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Jepsen;

/// <summary>
/// Translates the values of a workload into requests and answers of a <see cref="KvModel"/>. It throws
/// <see cref="FormatException"/> for a value that does not fit.
/// </summary>
/// <param name="model">The name of the model.</param>
/// <param name="hasPairs">Whether each value is a pair of a key and the value for that key.</param>
/// <param name="ignoresNil">Whether a read of nil in a transaction says nothing.</param>
/// <param name="needsStrings">Whether all values must be strings, because some are appended.</param>
internal sealed class Translator(string model, bool hasPairs, bool ignoresNil, bool needsStrings)
{
    private static readonly ValueList<KvCompare> _noCompares = new();
    private static readonly ValueList<KvInput> _noOperations = new();
    private readonly Names _keys = new();
    private readonly Names _values = new();
    private readonly StringBuilder _text = new();

    /// <summary>The number of reads of nil in transactions that were ignored.</summary>
    public int IgnoredSteps { get; private set; }

    /// <summary>Whether an absent key reads as "", as in the logs of Porcupine.</summary>
    public bool AbsentIsEmpty { get; init; }

    /// <summary>The request in the value of a call or of a result.</summary>
    public KvInput Request(in Exchange one, Datum? value)
    {
        var scope = Scope(one, ref value);
        if (model is Workloads.MultiRegister or Workloads.Lists)
            return Transaction(scope, value);
        var key = scope is not null ? _keys.Of(scope)
            : model == Workloads.Kv ? throw new FormatException("an event without :key")
            : model;
        switch (one.Function)
        {
            case "read" or "get":
                return KvInput.Get(key);
            case "delete" when AbsentIsEmpty:
                return KvInput.Put(key, "");
            case "delete" or "dequeue":
                return KvInput.Delete(key);
            case "acquire":
                return KvInput.CompareAndSwap(key, null, EdnWriter.Taken);
            case "release":
                return KvInput.CompareAndSwap(key, EdnWriter.Taken, null);
        }

        value = model == Workloads.Versioned ? Versioned(value).Value : Present(one, value);
        return one.Function switch
        {
            "add" when model == Workloads.Set => KvInput.Append(key, Elements.Of(value.Canonical())),
            "enqueue" when value.IsNil => throw new FormatException("the :value of an :enqueue must not be nil"),
            "enqueue" => KvInput.Append(key, Elements.Of(value.Canonical())),
            "add" => KvInput.Append(key, Whole(value, "the :value of an :add to a counter")),
            "append" => KvInput.Append(key, Value(value) ?? throw new FormatException("':append' needs a string")),
            "cas" when value.IsPair => KvInput.CompareAndSwap(key, Value(value.Items[0]), Value(value.Items[1])),
            "cas" => throw new FormatException($"the :value of a :cas must be [expected new], not {value}"),
            _ => Write(key, value),
        };
    }

    /// <summary>The answer in the value of an <c>:ok</c>.</summary>
    public KvOutput Answer(in Exchange one, in KvInput request)
    {
        var value = one.Answer;
        Scope(one, ref value);
        if (request.Transaction is { Then: var steps })
        {
            var answers = new KvItem[steps.Count];
            for (var i = 0; i < answers.Length; i++)
                answers[i] = new(steps[i].Key, steps[i].Kind == KvKind.Get ? Found(value!.Items[i]) : KvOutput.Done);
            return KvOutput.Transacted(succeeded: true, answers);
        }

        if (one.Function == "dequeue")
            return KvOutput.Read(Present(one, value).IsNil ? null : Elements.Of(value!.Canonical()));
        var isRead = request.Kind == KvKind.Get;
        if (model == Workloads.Versioned)
        {
            var (version, found) = isRead && Present(one, value).IsNil ? (Datum.Nil, Datum.Nil) : Versioned(value);
            return VersionedRegister.Answer(
                version.IsNil ? null : Whole(version, "a version"), isRead ? Value(found) : null);
        }

        return !isRead ? KvOutput.Done : KvOutput.Read(model switch
        {
            Workloads.Set => Collection(Present(one, value), DatumKind.Set),
            Workloads.Counter when !Present(one, value).IsNil => Whole(value!, "the :value of a read of a counter"),
            _ => Value(Present(one, value)),
        });
    }

    /// <summary>Finds the key of an event, if it has one, and removes it from the value.</summary>
    private Datum? Scope(in Exchange one, ref Datum? value)
    {
        if (!hasPairs)
            return one.Key;
        if (value is not { IsPair: true, Items: [var key, var inner] })
            throw new FormatException($"the :value must be a pair of key and value, as in the calls, not {value}");
        value = inner;
        return Within(one.Key, key);
    }

    private static Datum Within(Datum? scope, Datum key) =>
        scope is null ? key : new(DatumKind.Vector, "", [scope, key]);

    private KvInput Transaction(Datum? scope, Datum? value)
    {
        if (value is not { Kind: DatumKind.Vector, Items: var steps })
            throw new FormatException("the :value of a transaction must be a vector of reads and writes");
        var requests = new KvInput[steps.Length];
        for (var i = 0; i < steps.Length; i++)
        {
            if (steps[i] is not { Kind: DatumKind.Vector, Items: [var function, var register, var argument] })
                throw new FormatException("a step of a transaction must be [function key value]");
            var key = _keys.Of(Within(scope, register));
            requests[i] = (function.Name, model) switch
            {
                ("r" or "read", _) => KvInput.Get(key),
                ("w" or "write", Workloads.MultiRegister) => Write(key, argument),
                ("append", Workloads.Lists) => KvInput.Append(key, Elements.Of(argument.Canonical())),
                _ => throw new FormatException($"a transaction with {function} is not supported by the model {model}"),
            };
        }

        return KvInput.Transact(new(_noCompares, new(requests), _noOperations));
    }

    private KvOutput Found(Datum step)
    {
        var found = step.Items[2];
        if (!found.IsNil || !ignoresNil)
            return KvOutput.Read(model == Workloads.Lists ? Collection(found, DatumKind.Vector) : Value(found));
        IgnoredSteps++;
        return KvOutput.Done;
    }

    private KvInput Write(string key, Datum value) =>
        Value(value) is { } text ? KvInput.Put(key, text) : KvInput.Delete(key);

    private string? Value(Datum value) => value.IsNil ? null
        : needsStrings && value.Kind != DatumKind.String
            ? throw new FormatException($"in a history with :append, the :value must be a string, not {value}")
            : _values.Of(value);

    /// <summary>The elements of a list or a set; null if it is empty.</summary>
    private string? Collection(Datum value, DatumKind kind)
    {
        if (value.Kind is not (DatumKind.Nil or DatumKind.Vector) && value.Kind != kind)
        {
            var expected = kind == DatumKind.Set ? "a collection" : "a vector or a list";
            throw new FormatException($"a read of the model {model} must return {expected}, not {value}");
        }

        _text.Clear();
        foreach (var item in value.Items)
        {
            _ = item.Kind == DatumKind.Integer
                ? _text.Append(CultureInfo.InvariantCulture, $"{item.Number}")
                : _text.Append(item.Canonical());
            _text.Append(Elements.End);
        }

        return _text.Length == 0 ? null : _text.ToString();
    }

    private static Datum Present(in Exchange one, Datum? value) =>
        value ?? throw new FormatException($"the :{one.Function} has no :value");

    private static (Datum Version, Datum Value) Versioned(Datum? value) => value is { IsPair: true }
        ? (value.Items[0], value.Items[1])
        : throw new FormatException($"the :value of a versioned register must be [version value], not {value}");

    private static string Whole(Datum value, string what) => value.Whole?.ToString(CultureInfo.InvariantCulture)
        ?? throw new FormatException($"{what} must be a whole number with 64 bits, not {value}");
}
