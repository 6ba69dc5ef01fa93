using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Explanations;

/// <summary>Looks for writes that were reported as failed, and that other operations may have seen.</summary>
internal static class FailedWrites
{
    // Each candidate costs a check.
    private const int CandidatesMax = 8;

    /// <summary>The latest failed writes whose values occur in a core. They need not explain it.</summary>
    public static IEnumerable<Operation<TInput, TOutput>> SeenBy<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model, Operation<TInput, TOutput>[] core)
        where TInput : notnull
    {
        if (model is not KvModel { Failed: [_, ..] failed } || core is not Operation<KvInput, KvOutput>[] operations)
            return [];
        var end = operations.Max(operation => operation.Return);
        var seen = operations.SelectMany(Seen).ToLookup(each => each.Key, each => each.Value);
        return failed.Where(write => write.Call <= end && IsSeen(write.Input, seen))
            .Reverse().Take(CandidatesMax).Cast<Operation<TInput, TOutput>>();
    }

    private static bool IsSeen(KvInput write, ILookup<string, string?> seen)
    {
        if (write.Transaction is { } transaction)
            return transaction.Then.Concat(transaction.Else).Any(step => IsSeen(step, seen));
        if (write.Kind is KvKind.Get or KvKind.Scan)
            return false;

        // Appends may have made the value longer since.
        return write.Value is { } value
            ? seen[write.Key].Any(found => found?.Contains(value, StringComparison.Ordinal) == true)
            : seen[write.Key].Contains(null);
    }

    private static IEnumerable<(string Key, string? Value)> Seen(Operation<KvInput, KvOutput> operation) =>
        operation.Input.Kind == KvKind.CompareAndSwap && operation.Outcome.Value.Succeeded
            ? [(operation.Input.Key, operation.Input.Expected)]
            : Shown(operation.Input.Key, operation.Outcome.Value);

    private static IEnumerable<(string Key, string? Value)> Shown(string key, KvOutput answer) =>
        answer.Items?.SelectMany(item => Shown(item.Key, item.Output))
            ?? (answer.ShowsValue ? [(key, answer.Value)] : []);
}
