using System.Reflection;
using RaftKv.Classes.Json;

namespace RaftKv.Sim.Checks;

/// <summary>Says why two instances of a class differ after the same call, from the code that has run.</summary>
internal sealed class ClassMistakes(ClassUnderTest tested)
{
    public const string Clock = "a class does not read the clock";
    public const string Chance = "a class draws no random number or Guid";
    public const string HashOrder = "a class does not depend on the order of a hash table";
    public const string ProcessHash = "a class does not depend on a hash code";
    public const string StaticField = "a class keeps no state in a static field";
    public const string ForgottenField = "a snapshot forgets no field";
    public const string WritingQuery = "a query changes nothing";
    public const string Unexplained = "servers with equal logs have equal states";

    private const string PassIt = "Let the client pass the value as an argument.";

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
            return (Chance, $"{scan.Name} uses {chance}, which gives each server another value. {PassIt}");
        if (scan.Clock is { } clock)
            return (Clock, $"{scan.Name} uses {clock}, which gives each server another time. {PassIt}");
        return null;
    }

    /// <summary>Like <see cref="OfMachine"/>, for a hash code.</summary>
    public static (string Property, string Advice)? OfProcess(CodeScan scan) => scan.ProcessHash is { } hash
        ? (ProcessHash, $"{scan.Name} uses {hash}, which may give each process another number. Use XxHash3 or SHA256.")
        : null;

    /// <summary>Names the most likely mistake.</summary>
    /// <param name="scan">The method that has run.</param>
    /// <param name="forgotten">The fields that a snapshot has not brought back before the call.</param>
    public (string Property, string Advice) Explain(CodeScan scan, IReadOnlyList<FieldInfo> forgotten)
    {
        if (OfMachine(scan) is { } ofMachine)
            return ofMachine;
        if (scan.StaticFields.FirstOrDefault(one => !one.IsInitOnly || TextOf(one) != _statics[one]) is { } changed)
            return Static(scan, changed);
        if (scan.Fields.FirstOrDefault(one => MayBeForgotten(one, forgotten)) is { } lost)
            return (ForgottenField, $"{scan.Name} uses {NameOf(lost)}, which is not in the snapshot. Store it.");
        if (scan.HashTable is { } table)
        {
            return (HashOrder, $"{scan.Name} depends on the order of {table}, which changes with a snapshot. "
                + "Sort the items, or use a SortedDictionary or a SortedSet.");
        }

        return scan.StaticFields.FirstOrDefault() is { } shared
            ? Static(scan, shared)
            : (Unexplained, $"{scan.Name} must depend on nothing but its arguments and the stored fields.");
    }

    private static (string Property, string Advice) Static(CodeScan scan, FieldInfo field) =>
        (StaticField, $"{scan.Name} uses the static field {NameOf(field)}, which no snapshot has. Remove 'static'.");

    private static string NameOf(FieldInfo field) => $"{field.DeclaringType!.Name}.{ObjectShape.NameOf(field)}";

    private static string TextOf(FieldInfo field) => GraphWriter.TextOf(field.GetValue(null), field.FieldType);

    /// <summary>Only the fields of the class itself are compared, not those of the objects in it.</summary>
    private bool MayBeForgotten(FieldInfo field, IReadOnlyList<FieldInfo> forgotten) =>
        tested.Class.Type.IsAssignableTo(field.DeclaringType)
            ? forgotten.Contains(field)
            : ObjectShape.IsLeftOut(field);
}
