namespace RaftKv.KeyValue;

/// <summary>
/// Runs the operations of one list if all compares hold, and those of the other list if not. They are atomic: if one of
/// them exceeds a limit, none takes effect. Each operation sees the effects of the previous ones.
/// </summary>
/// <param name="Compares">The conditions. An empty list always holds.</param>
/// <param name="Then">
/// The operations to run if all compares hold: Gets, Puts, Appends, Deletes, Scans, DeleteRanges and Transactions.
/// </param>
/// <param name="Else">The operations to run otherwise.</param>
public sealed record KvTransaction(
    IReadOnlyList<KvCompare> Compares, IReadOnlyList<KvRequest> Then, IReadOnlyList<KvRequest> Else)
{
    /// <summary>The deepest nesting of transactions. It bounds the recursion of everything that reads one.</summary>
    internal const int MaxDepth = 16;

    /// <summary>Whether neither list can change the store.</summary>
    public bool IsReadOnly => ReadsOnly(Then) && ReadsOnly(Else);

    /// <summary>The number of compares and operations in both lists, and in transactions within them.</summary>
    public int Count => Compares.Count + CountOf(Then) + CountOf(Else);

    /// <summary>Whether only a store with history can run it.</summary>
    internal bool NeedsHistory
    {
        get
        {
            foreach (var compare in Compares)
                if (!compare.IsPlain)
                    return true;
            return AnyNeedsHistory(Then) || AnyNeedsHistory(Else);
        }
    }

    /// <summary>
    /// Why a transaction must not have this many compares and operations; <see langword="null"/> if it may.
    /// </summary>
    internal static string? CountProblem(int count, int max) =>
        count > max ? $"the transaction has {count} compares and operations; the limit is {max}" : null;

    /// <inheritdoc/>
    public override string ToString() =>
        $"Transaction if ({string.Join(", ", Compares)}) then ({string.Join(", ", Then)}) "
        + $"else ({string.Join(", ", Else)})";

    private static int CountOf(IReadOnlyList<KvRequest> operations)
    {
        var count = operations.Count;
        foreach (var operation in operations)
            count += operation.Transaction?.Count ?? 0;
        return count;
    }

    private static bool AnyNeedsHistory(IReadOnlyList<KvRequest> operations)
    {
        foreach (var operation in operations)
            if (!operation.IsSimple || operation.NeedsHistory)
                return true;
        return false;
    }

    private static bool ReadsOnly(IReadOnlyList<KvRequest> operations)
    {
        foreach (var operation in operations)
            if (!operation.IsReadOnly)
                return false;
        return true;
    }
}
