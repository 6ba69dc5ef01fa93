namespace RaftKv.Linearizability.Models;

/// <summary>
/// All built-in models share the types of their requests and answers. So the compiler accepts a history for the wrong
/// one, whose verdict would mean nothing.
/// </summary>
internal static class OperationOrigins
{
    /// <exception cref="ArgumentException">An operation belongs to another model.</exception>
    public static void RequireOwn(object model, Array history)
    {
        if (model is not KvModel { Origin: var (origin, canHaveMade) })
            return;
        foreach (var operation in (Operation<KvInput, KvOutput>[])history)
        {
            if (!canHaveMade(operation))
                throw new ArgumentException(
                    $"This operation does not fit the model: {operation}. "
                    + $"Make its request and its answer as the methods of {origin} say.",
                    nameof(history));
        }
    }

    public static bool IsDoneOrUnknown(this Operation<KvInput, KvOutput> operation) =>
        !operation.Outcome.IsKnown || operation.Outcome.Value == KvOutput.Done;

    public static bool ShowsOrIsUnknown(this Operation<KvInput, KvOutput> operation, Func<string?, bool> isValid) =>
        !operation.Outcome.IsKnown
        || (operation.Outcome.Value is { Succeeded: true, ShowsValue: true, Value: var value } && isValid(value));
}
