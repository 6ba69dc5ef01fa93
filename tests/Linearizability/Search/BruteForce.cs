namespace RaftKv.Linearizability.Tests.Search;

/// <summary>
/// Checks linearizability by its definition: it tries every order of the operations, with and without those of unknown
/// outcome. It can handle about eight operations.
/// </summary>
internal static class BruteForce
{
    public static bool IsLinearizable<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model, IReadOnlyList<Operation<TInput, TOutput>> history)
        where TInput : notnull => Try(model, model.Initial, [.. history], long.MinValue);

    private static bool Try<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model, TState state, List<Operation<TInput, TOutput>> rest, long moment)
        where TInput : notnull
    {
        if (rest.All(operation => !operation.Outcome.IsKnown))
            return true;
        var firstReturn = rest.Where(operation => operation.Outcome.IsKnown).Min(operation => operation.Return);
        for (var i = 0; i < rest.Count; i++)
        {
            var operation = rest[i];
            if (operation.Call > firstReturn
                || operation.Return < moment
                || !model.Step(state, operation.Input, operation.Outcome, out var next))
                continue;
            rest.RemoveAt(i);
            var found = Try(model, next, rest, Math.Max(moment, operation.Call));
            rest.Insert(i, operation);
            if (found)
                return true;
        }

        return false;
    }
}
