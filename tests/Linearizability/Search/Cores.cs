namespace RaftKv.Linearizability.Tests.Search;

/// <summary>Checks by brute force whether some operations are a core. It can handle about eight operations.</summary>
internal static class Cores
{
    /// <summary>
    /// True if the operations contradict each other even if all other reads are ignored, and every other write takes
    /// effect once between its call and its return, or never.
    /// </summary>
    public static bool IsCore<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model, Operation<TInput, TOutput>[] history, IReadOnlySet<int> core)
        where TInput : notnull
    {
        var others = history.Where((operation, i) =>
            !core.Contains(i) && !model.IsReadOnly(operation.Input, operation.Outcome));
        return !BruteForce.IsLinearizable(
            model, [.. core.Select(i => history[i]), .. others.Select(operation => operation.WithoutAnswer)]);
    }
}
