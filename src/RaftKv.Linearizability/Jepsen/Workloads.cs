using RaftKv.Linearizability.DataTypes;
using RaftKv.Linearizability.Formats;

namespace RaftKv.Linearizability.Jepsen;

/// <summary>The names of the models, and how to tell from the operations which one a history needs.</summary>
internal static class Workloads
{
    public const string Register = "cas-register";
    public const string MultiRegister = "multi-register";
    public const string Lists = "list-append";
    public const string Set = "set";
    public const string Counter = "counter";
    public const string Versioned = "versioned-register";
    public const string Mutex = "mutex";
    public const string Kv = "kv";
    public const string FifoQueue = "fifo-queue";
    public const string UnorderedQueue = "unordered-queue";

    public static readonly string[] All =
        [Register, MultiRegister, Lists, Set, Counter, Versioned, Mutex, Kv, FifoQueue, UnorderedQueue];

    public static bool IsQueue(string model) => model is FifoQueue or UnorderedQueue;

    /// <summary>The model with a name, also with the name that Knossos or Elle has for it; null if none.</summary>
    public static string? Named(string name) => name switch
    {
        "register" => Register,
        "rw-register" => MultiRegister,
        _ => Array.Find(All, one => one == name),
    };

    /// <summary>The rules of a model that is not a plain key-value store.</summary>
    public static DataType? DataTypeOf(string model, string? initial) => model switch
    {
        Lists => new AppendList(),
        Set => new GrowingSet(),
        Counter => new DataTypes.Counter(initial),
        Versioned => new VersionedRegister(initial),
        FifoQueue or UnorderedQueue => new ElementQueue(model),
        _ => null,
    };

    /// <summary>
    /// Finds the model, and whether the values are pairs of a key and a value, as with <c>jepsen.independent</c>.
    /// </summary>
    /// <param name="all">The operations; at least one.</param>
    /// <param name="chosen">The model that the user chose, or null.</param>
    /// <param name="lines">The file, for messages.</param>
    public static (string Model, bool HasPairs) Find(List<Exchange> all, string? chosen, LineReader lines)
    {
        var model = chosen ?? Family(all);
        var isTransactional = model is MultiRegister or Lists;
        if (all.FindIndex(one => !Supports(model, one)) is >= 0 and var other)
            throw lines.Malformed(Unsupported(all, all[other], chosen), all[other].Line);
        var pairs = model == Kv ? 0 : all.Count(one => IsKeyed(one.Function, one.Asked, isTransactional));
        var hasPairs = pairs == all.Count;
        if (model == Versioned)
            return (model, hasPairs && HasInnerPairs(all, _ => true));
        if (chosen is not null)
            return (model, hasPairs);
        if (!hasPairs && pairs > 0 && model != Mutex)
        {
            throw lines.Malformed(
                "some calls have a pair of key and value, as with jepsen.independent, but this one does not; "
                + "if the pairs are plain values, choose a model with --model",
                all.Find(one => !IsKeyed(one.Function, one.Asked, isTransactional)).Line);
        }

        if (model == Register && hasPairs && all.TrueForAll(one => one.Asked!.Items[0].IsNil))
            return (Versioned, false);
        if (model == Register && hasPairs && HasInnerPairs(all, version => version.IsNil))
            return (Versioned, true);
        return (Refined(model, all, hasPairs, lines), hasPairs);
    }

    /// <summary>The steps of all transactions, each as [function key value].</summary>
    public static IEnumerable<Datum[]> Steps(List<Exchange> all, bool hasPairs) => all
        .SelectMany(one => Inner(one.Answer ?? one.Asked, hasPairs)?.Items ?? [])
        .Select(step => step.Items);

    /// <summary>A value without its key.</summary>
    public static Datum? Inner(Datum? value, bool hasPairs) =>
        !hasPairs ? value : value is { IsPair: true } ? value.Items[1] : null;

    private static string Family(List<Exchange> all) => all[0].Function switch
    {
        "txn" => MultiRegister,
        _ when IsTransaction(all[0].Asked) => MultiRegister,
        "acquire" or "release" => Mutex,
        "get" or "put" or "append" => Kv,
        "delete" when !all.Exists(one => one.Function is "read" or "write" or "cas") => Kv,
        "enqueue" or "dequeue" => FifoQueue,
        _ => all.Exists(one => one.Function == "add") ? Set : Register,
    };

    /// <summary>Tells the models apart whose calls look the same, by what the reads return.</summary>
    private static string Refined(string model, List<Exchange> all, bool hasPairs, LineReader lines)
    {
        if (model == MultiRegister)
        {
            var steps = Steps(all, hasPairs);
            var onlyReadsLists = steps.All(step => step is [{ Name: "r" }, _, _])
                && steps.Any(step => step[2].Kind == DatumKind.Vector);
            return onlyReadsLists || steps.Any(step => step is [{ Name: "append" }, ..]) ? Lists : model;
        }

        var reads = all.Where(one => one is { Function: "read", End: EventType.Ok });
        var shown = reads.Select(one => Inner(one.Answer, hasPairs)).FirstOrDefault(value => value is { IsNil: false });
        var isCollection = shown?.Kind is DatumKind.Vector or DatumKind.Set or DatumKind.Map;
        var isUnclear = model == Set
            ? shown is null && reads.Any()
            : isCollection && all.TrueForAll(one => one.Function == "read");
        return isUnclear
            ? throw lines.Malformed("the reads do not show the workload: choose one with --model", reads.First().Line)
            : model == Set && shown is not null && !isCollection ? Counter : model;
    }

    private static bool Supports(string model, in Exchange one) => model switch
    {
        MultiRegister or Lists => one.Function is "txn" or "" || IsTransaction(one.Asked),
        Register => one.Function is "read" or "write" or "cas" or "delete",
        Versioned => one.Function is "read" or "write" or "cas",
        FifoQueue or UnorderedQueue => one.Function is "enqueue" or "dequeue",
        Set or Counter => one.Function is "read" or "add",
        Mutex => one.Function is "acquire" or "release",
        _ => one.Function is "get" or "put" or "append" or "delete",
    };

    public static bool IsTransaction(Datum? value) => IsSteps(value) || IsSteps(Inner(value, hasPairs: true));

    private static bool IsSteps(Datum? value) => value is { Kind: DatumKind.Vector, Items.Length: > 0 }
        && Array.TrueForAll(
            value.Items, step => step.Items is [{ Name: "r" or "w" or "append" or "read" or "write" }, _, _]);

    private static bool IsKeyed(string function, Datum? value, bool isTransactional = false) =>
        value is { IsPair: true, Items: [_, var inner] } && (isTransactional
            ? inner is { Kind: DatumKind.Vector, Items: [] or [{ Kind: DatumKind.Vector }, ..] }
            : function != "cas" || inner.IsPair);

    /// <summary>Whether the values of all keys are pairs again, of a version and a value.</summary>
    private static bool HasInnerPairs(List<Exchange> all, Predicate<Datum> isVersion) =>
        all.Exists(one => one.Asked!.Items[1].IsPair)
        && all.TrueForAll(one => one.Asked!.Items[1] is var inner
            && (IsKeyed(one.Function, inner) ? isVersion(inner.Items[0]) : one.Function == "read" && inner.IsNil));

    private static string Unsupported(List<Exchange> all, Exchange one, string? chosen)
    {
        if (one.Function.Length == 0)
            return "an event without :f";
        if (chosen is not null)
            return $"':{one.Function}' is not supported by the model {chosen}";
        var name = one.Function switch
        {
            "enqueue" or "dequeue" or "drain" => "a queue",
            "push" or "pop" => "a stack",
            "transfer" => "a bank",
            "send" or "poll" or "assign" or "subscribe" => "Kafka's logs",
            "generate" => "unique IDs",
            "remove" => "a set with removals",
            _ => "a workload",
        };
        var functions = all.Select(each => ":" + each.Function).Distinct().Take(8);
        return $"{name} with the operations {string.Join(' ', functions)} is not supported; "
            + $"the models are {string.Join(", ", All)}";
    }
}
