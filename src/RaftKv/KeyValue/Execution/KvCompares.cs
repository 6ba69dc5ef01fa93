namespace RaftKv.KeyValue;

/// <summary>Chooses the branches of transactions.</summary>
/// <remarks>
/// A Clerk's inner transaction sees the earlier writes of the outer one. Under <see cref="KvLimits.HasEtcdRules"/>,
/// all compares see the state before the outermost transaction, so they are decided in advance.
/// </remarks>
internal sealed class KvCompares(KvState state, KvRun run, KvSlices slices, KvScanner scanner)
{
    // The outcomes that were decided in advance, in the order in which the transactions run.
    private readonly Queue<bool> _decided = [];

    /// <summary>Prepares the outermost transaction, before anything is written.</summary>
    public ValueTask BeginAsync(KvTransaction transaction)
    {
        _decided.Clear();
        return run.Limits.HasEtcdRules ? DecideInAdvanceAsync(transaction) : default;
    }

    /// <summary>Whether the compares hold of the transaction that runs next.</summary>
    public ValueTask<bool> DecideAsync(KvTransaction transaction) =>
        run.Limits.HasEtcdRules ? new(_decided.Dequeue()) : HoldsAsync(transaction);

    private static bool HoldsAt((KvCompare Compare, KvPast Past, long Position) at) =>
        KvCondition.Holds(at.Compare, at.Past.Find(at.Compare.Key, at.Position));

    /// <returns><see langword="null"/> if the key does not exist.</returns>
    private static bool? HoldsFor(RangeCursor keys, KvCompare compare) =>
        keys.Version is { Exists: true } version ? KvCondition.Holds(compare, version) : null;

    private async ValueTask DecideInAdvanceAsync(KvTransaction transaction)
    {
        var holds = await HoldsAsync(transaction);
        _decided.Enqueue(holds);
        foreach (var operation in holds ? transaction.Then : transaction.Else)
        {
            if (operation.Transaction is { } inner)
                await DecideInAdvanceAsync(inner);
        }
    }

    /// <summary>Looks at every compare, because a later one may refuse the request.</summary>
    private async ValueTask<bool> HoldsAsync(KvTransaction transaction)
    {
        var holds = true;
        foreach (var compare in transaction.Compares)
        {
            await slices.PauseIfDue();
            if (compare.Range is not { } range)
            {
                holds = holds && await slices.ReadAsync((compare, state.Past, slices.Position), HoldsAt);
                continue;
            }

            if (!run.Limits.HasEtcdRules)
                await CheckSizeAsync(range);
            holds = holds && !run.IsRefused && await HoldsForAllAsync(compare, range);
        }

        return holds;
    }

    private async ValueTask CheckSizeAsync(KvScan range)
    {
        var count = await scanner.CountAsync(range, slices.Position);
        if (count > state.Sizes.DeletedKeys)
            run.Refuse(KvReason.TooManyKeys, count, state.Sizes.DeletedKeys);
    }

    private async ValueTask<bool> HoldsForAllAsync(KvCompare compare, KvScan range)
    {
        var keys = new RangeCursor(state, range, slices.Position);
        var hasKeys = false;
        while (keys.MoveNext())
        {
            if (keys.TryRead(compare, HoldsFor, out var holds) && holds == false)
                return false;
            hasKeys |= holds is not null;
            await slices.PauseIfDue();
        }

        return hasKeys || KvCondition.Holds(compare, default);
    }
}
