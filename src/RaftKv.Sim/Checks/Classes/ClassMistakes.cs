using System.Reflection;
using RaftKv.Classes.Json;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>Says why two instances of a class differ after the same call, if experiments and the code agree.</summary>
internal sealed class ClassMistakes(ClassUnderTest tested)
{
    public const string Clock = "a class does not read the clock";
    public const string Chance = "a class draws no random number or Guid";
    public const string HashOrder = "a class does not depend on the order of a hash table";
    public const string ProcessHash = "a class does not depend on a hash code";
    public const string StaticField = "a class keeps no state in a static field";
    public const string ForgottenField = "a snapshot forgets no field";
    public const string WritingQuery = "a query changes nothing";
    public const string Surroundings = "a class does not read its environment";
    public const string Culture = "a class does not depend on the culture";
    public const string Throws = "a method throws nothing but CommandRefusedException";
    public const string LateRefusal = "a refused command changes nothing";
    public const string Unstorable = "a snapshot can store the state";
    public const string Unexplained = "servers with equal logs have equal states";

    /// <summary>A random result with two values is the same so many times by a chance of one in 2³¹.</summary>
    private const int Repetitions = 32;

    /// <summary>The most static fields in one message.</summary>
    private const int NamedFields = 3;

    private const string PassIt = "Let the client pass the value as an argument.";

    private readonly HashSet<KvKey> _withChance =
        [.. tested.Scans.Where(scan => scan.Value.Chance is not null).Select(scan => scan.Key.Key)];

    // As they were when the run began.
    private readonly Dictionary<FieldInfo, string> _statics =
        tested.AllScans.SelectMany(scan => scan.StaticFields).Distinct().ToDictionary(field => field, TextOf);

    /// <summary>
    /// Finds a use of something that differs between machines. The servers of a seed share one process and its clock,
    /// so they may agree on a date or a hash code all the same.
    /// </summary>
    public static (string Property, string Advice)? OfMachine(CodeScan scan)
    {
        if (scan.Chance is { } chance)
            return (Chance, $"{scan.Name} uses {chance}, which gives each server another value. "
                + $"{PassIt} With a version, there are Replicated.Random and Replicated.NewGuid.");
        if (scan.Clock is { } clock)
            return (Clock, $"{scan.Name} uses {clock}, which gives each server another time. "
                + $"{PassIt} With a version, there is Replicated.Time.");
        if (scan.Surroundings is { } source)
            return (Surroundings, $"{scan.Name} uses {source}, which may differ between servers. {PassIt}");
        return null;
    }

    /// <summary>Like <see cref="OfMachine"/>, for a hash code.</summary>
    public static (string Property, string Advice)? OfProcess(CodeScan scan) => scan.ProcessHash is { } hash
        ? (ProcessHash, $"{scan.Name} uses {hash}, which may give each process another number. Use XxHash3 or SHA256.")
        : null;

    /// <summary>Like <see cref="OfMachine"/>, for an order of strings. Most drawn strings have one order.</summary>
    public static (string Property, string Advice)? OfCulture(CodeScan scan) => scan.CultureOrder is { } order
        ? (Culture, $"{scan.Name} uses {order}, which orders strings by a culture. That order differs between "
            + "machines. Pass StringComparer.Ordinal or StringComparison.Ordinal.")
        : null;

    /// <summary>Like <see cref="OfMachine"/>, for the order of an immutable or frozen table.</summary>
    public static (string Property, string Advice)? OfOrder(CodeScan scan) => scan.ProcessOrder is var (method, use)
        ? (HashOrder, $"{method} takes the items of {use}. An immutable or frozen set or dictionary has another order "
            + "in each process. Call Order() before any other use of the items, or use a sorted collection. If their "
            + $"order has no effect, call Excuse(\"{method}\").")
        : null;

    /// <summary>Finds uses of data that each machine has its own copy of. Equal machines agree all the same.</summary>
    public static IEnumerable<string> WarningsOf(CodeScan scan)
    {
        if (scan.TimeZone is { } zone)
        {
            yield return $"{scan.Name} uses {zone}, which reads the rules of a time zone from the machine. Servers "
                + "with other rules differ, and so does a replay after an update. Let the client pass the time in UTC.";
        }
    }

    /// <summary>How many copies must agree on a call. With chance, a few may agree by accident.</summary>
    public int CopiesFor(KvRequest call) => _withChance.Contains(call.Key) ? Repetitions : 1;

    /// <summary>Runs a call again on copies of the state, to learn what its outcome depends on.</summary>
    public (string Property, string Advice) Explain(InstanceState before, KvRequest call, CallInput input)
    {
        var method = tested.Class.Find(call.Key) ?? tested.Class.Find(before.Load().NextTimer?.Call.Key ?? call.Key);
        var scan = method is null ? tested.Constructor : tested.Scans[method];
        var first = ObservedCall.Run(before.Load(), call, input);
        if (Enumerable.Range(0, Repetitions).Any(_ => DiffersIn(culture: 0)))
            return OfUnrepeatable(scan);
        if (DiffersIn(culture: 1))
        {
            return (Culture, $"{scan.Name} does something else in another culture. "
                + "Use CultureInfo.InvariantCulture and StringComparison.Ordinal.");
        }

        return OfChangedStatic(scan) ?? OfSnapshot(scan, before) ?? OfOrder(scan) ?? Unknown(scan);

        bool DiffersIn(int culture) =>
            ObservedCall.Run(before.Load(), call, input, culture).DifferenceFrom(first, call) is not null;
    }

    /// <summary>Explains code that has given different outcomes on equal copies.</summary>
    public (string Property, string Advice) OfUnrepeatable(CodeScan scan) =>
        OfMachine(scan) ?? OfChangedStatic(scan) ?? OfProcess(scan) ?? Unknown(scan);

    /// <summary>
    /// A static field may be unchanged, or of a type whose changes no text shows. Another method may use it.
    /// </summary>
    private (string Property, string Advice) Unknown(CodeScan scan)
    {
        var suspects = scan.StaticFields.Concat(tested.AllScans.SelectMany(other => other.StaticFields)).Distinct()
            .Where(field => !field.IsInitOnly || Shape.TryOf(field.FieldType) is not LeafShape { Type.IsArray: false });
        return string.Join(" or ", suspects.Take(NamedFields).Select(NameOf)) is [_, ..] names
            ? (StaticField, $"The likely cause is the static field {names}. A snapshot has at most a copy of its "
                + "value, so it must never change, and no result may depend on its identity. Remove 'static'.")
            : (Unexplained, $"The cause is unknown. {scan.Name} may use only its arguments and the stored fields.");
    }

    private (string Property, string Advice)? OfChangedStatic(CodeScan scan) =>
        scan.StaticFields.FirstOrDefault(one => TextOf(one) != _statics[one]) is { } field
            ? (StaticField, $"{scan.Name} uses the static field {NameOf(field)}, which no snapshot has. "
                + "Remove 'static'.")
            : null;

    /// <summary>Explains a call on which all copies agree, but not the instance that they were made of.</summary>
    private (string Property, string Advice)? OfSnapshot(CodeScan scan, InstanceState before)
    {
        var copy = new InstanceState(before.Load());
        var forgotten = before.FieldsUnlike(copy);
        if (scan.Fields.FirstOrDefault(one => MayBeForgotten(one, forgotten)) is { } lost)
            return (ForgottenField, $"{scan.Name} uses {NameOf(lost)}, which is not in the snapshot. Store it.");
        var reordered = before.TablesUnlike(copy);
        var tables = scan.Fields.Where(one => tested.Class.Type.IsAssignableTo(one.DeclaringType)
            ? reordered.Contains(one) || one.FieldType.GetGenericArguments().Any(CollectionShape.IsHashTable)
            : CollectionShape.IsHashTable(one.FieldType));
        return scan.Enumerates && string.Join(" or ", tables.Select(ObjectShape.NameOf)) is [_, ..] names
            ? (HashOrder, $"{scan.Name} depends on the order of {names}, which changes with a snapshot. "
                + "Sort the items, or use a SortedDictionary or a SortedSet.")
            : null;
    }

    private static string NameOf(FieldInfo field) => $"{field.DeclaringType!.Name}.{ObjectShape.NameOf(field)}";

    private static string TextOf(FieldInfo field) =>
        field.DeclaringType!.ContainsGenericParameters ? "" : GraphWriter.TextOf(field.GetValue(null), field.FieldType);

    /// <summary>Only the fields of the class itself are compared, not those of the objects in it.</summary>
    private bool MayBeForgotten(FieldInfo field, IReadOnlyList<FieldInfo> forgotten) =>
        tested.Class.Type.IsAssignableTo(field.DeclaringType)
            ? forgotten.Contains(field)
            : ObjectShape.IsLeftOut(field);
}
