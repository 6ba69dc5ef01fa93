namespace RaftKv.Linearizability.Pages;

/// <summary>
/// Chooses the operations that a page shows: the contradicting ones, and those that ran at the same time.
/// </summary>
internal static class Selection
{
    private const int NeighboursMax = 60;

    /// <summary>The operations to show, in the order of the history.</summary>
    public static List<int> Of<TInput, TOutput>(
        IReadOnlyList<Operation<TInput, TOutput>> history, IReadOnlyList<int> core)
    {
        var shown = new SortedSet<int>(core);
        foreach (var index in core)
        {
            var one = history[index];
            shown.UnionWith(Enumerable.Range(0, history.Count)
                .Select(i => (Index: i, Operation: history[i]))
                .Where(other => other.Operation.Call <= End(one) && End(other.Operation) >= one.Call)
                .OrderBy(other => Math.Abs(other.Operation.Call - one.Call))
                .Take(NeighboursMax)
                .Select(other => other.Index));
        }

        return [.. shown];
    }

    /// <summary>The time of the return; the time of the call if the outcome is unknown.</summary>
    public static long End<TInput, TOutput>(in Operation<TInput, TOutput> operation) =>
        operation.Outcome.IsKnown ? operation.Return : operation.Call;
}
