using RaftKv.Linearizability.DataTypes;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Explanations;

/// <summary>Looks for the append whose element a read of a list or a set lacks.</summary>
internal static class MissedAppend
{
    /// <summary>The last append that had returned before a read was called, and that the read lacks.</summary>
    public static int? Acknowledged<TInput, TOutput>(object model, Operation<TInput, TOutput>[] history, int read) =>
        Find(model, history, read, (append, _) => append.Return < history[read].Call);

    /// <summary>The last append that a read lacks, and that one of some earlier operations shows.</summary>
    public static int? SeenBy<TInput, TOutput>(
        object model, Operation<TInput, TOutput>[] history, int read, IEnumerable<int> others)
    {
        if (history is not Operation<KvInput, KvOutput>[] operations || !KeepsElements(model))
            return null;
        var seen = others.Where(other => other != read && operations[other].Return < operations[read].Call)
            .SelectMany(other => Reads(operations[other]))
            .SelectMany(each => Elements.In(each.Value).Select(element => (each.Key, (string?)element))).ToHashSet();
        return Find(model, history, read, (_, step) => seen.Contains((step.Key, step.Value)));
    }

    private static bool KeepsElements(object model) => model is KvModel { DataType.KeepsElements: true };

    private static int? Find(
        object model, Array history, int read, Func<Operation<KvInput, KvOutput>, KvInput, bool> isDue)
    {
        if (!KeepsElements(model))
            return null;
        var operations = (Operation<KvInput, KvOutput>[])history;
        var shown = Reads(operations[read]).ToLookup(each => each.Key, each => Elements.In(each.Value).ToHashSet());
        var found = Array.FindLastIndex(operations, append => StepsOf(append.Input).Any(step =>
            step.Kind == KvKind.Append && shown[step.Key].Any(elements => !elements.Contains(step.Value!))
            && isDue(append, step)));
        return found < 0 ? null : found;
    }

    private static ValueList<KvInput> StepsOf(KvInput input) => input.Transaction?.Then ?? new(input);

    private static IEnumerable<(string Key, string? Value)> Reads(Operation<KvInput, KvOutput> operation) =>
        from item in operation.Outcome.Value.Items ?? new(new KvItem(operation.Input.Key, operation.Outcome.Value))
        where item.Output.ShowsValue
        select (item.Key, item.Output.Value);
}
