namespace RaftKv.KeyValue;

/// <summary>Chooses the branches of transactions.</summary>
/// <remarks>
/// A Clerk's inner transaction sees the earlier writes of the outer one. Under <see cref="KvLimits.HasEtcdRules"/>,
/// all compares see the state before the outermost transaction, so they are decided in advance.
/// </remarks>
internal sealed class KvCompares(KvState state, KvRun run)
{
    // The outcomes that were decided in advance, in the order in which the transactions run.
    private readonly Queue<bool> _decided = [];

    /// <summary>Prepares the outermost transaction, before anything is written.</summary>
    public void Begin(KvTransaction transaction)
    {
        _decided.Clear();
        if (run.Limits.HasEtcdRules)
            DecideInAdvance(transaction);
    }

    /// <summary>Whether the compares hold of the transaction that runs next.</summary>
    public bool Decide(KvTransaction transaction) => run.Limits.HasEtcdRules ? _decided.Dequeue() : Holds(transaction);

    private void DecideInAdvance(KvTransaction transaction)
    {
        var holds = Holds(transaction);
        _decided.Enqueue(holds);
        foreach (var operation in holds ? transaction.Then : transaction.Else)
        {
            if (operation.Transaction is { } inner)
                DecideInAdvance(inner);
        }
    }

    /// <summary>Looks at every compare, because a later one may refuse the request.</summary>
    private bool Holds(KvTransaction transaction)
    {
        var holds = true;
        foreach (var compare in transaction.Compares)
            holds &= Holds(compare);
        return holds;
    }

    private bool Holds(KvCompare compare)
    {
        if (compare.Range is not { } range)
            return KvCondition.Holds(state, compare, state.Store.Find(compare.Key));
        var count = new KvScanner(state).Count(range);
        if (count > state.Sizes.DeletedKeys && !run.Limits.HasEtcdRules)
            run.Refuse(KvReason.TooManyKeys, count, state.Sizes.DeletedKeys);
        if (count == 0)
            return KvCondition.Holds(state, compare, null);
        foreach (var entry in state.Store.InKeyOrder(range.First))
        {
            if (run.IsRefused || !range.Reaches(entry.Key))
                break;
            if (!range.Hides(entry.Key) && !KvCondition.Holds(state, compare, entry))
                return false;
        }

        return true;
    }
}
