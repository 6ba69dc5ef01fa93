namespace RaftKv.KeyValue;

/// <summary>Runs the operations on keys: those that can be part of a transaction, and transactions.</summary>
/// <remarks>
/// A deletion of many keys pauses when its slice ends. Each transaction around it then notes where it stands, and
/// returns a result without meaning. When the deletion is done, <see cref="Run"/> continues from these notes.
/// </remarks>
internal sealed class KvOperations(KvState state, KvRun run, KvReads reads, KvCompares compares, KvDeletion deletion)
{
    // The outermost transaction is on top.
    private readonly Stack<Branch> _paused = [];

    /// <summary>Whether a transaction has operations left after a deletion that has paused.</summary>
    public bool HasPausedTransaction => _paused.Count > 0;

    /// <summary>Runs an operation, or continues the transaction that has paused.</summary>
    public KvResult Run(KvRequest request) => request.Operation switch
    {
        KvOperation.Get => new KvResult(KvStatus.Ok, reads.Get(request.Key)),
        KvOperation.Put => Put(request, state.Store.Find(request.Key)),
        KvOperation.Append => Append(request),
        KvOperation.Delete => Delete(request),
        KvOperation.CompareAndSwap => Swap(request),
        KvOperation.Scan => new KvResult(KvStatus.Ok) { Page = reads.Scan(request.Range!) },
        KvOperation.DeleteRange => DeleteRange(request),
        KvOperation.Transaction => Transact(request.Transaction!),
        _ => throw new ArgumentOutOfRangeException(nameof(request), request.Operation, "No such operation."),
    };

    private KvResult Put(KvRequest request, KvEntry? entry)
    {
        if (entry is null && (request.KeepValue || request.KeepLease))
            return run.Refuse(KvReason.KeyNotFound);
        if (request.Lease != 0 && !state.Leases.Contains(request.Lease))
            return run.Refuse(KvReason.LeaseNotFound, request.Lease);
        var previous = reads.Previous(request, entry);
        var lease = request.KeepLease ? entry!.Lease : request.Lease;
        if (request.KeepValue)
            state.Write(request.Key, entry, [], KvChange.Extend, lease);
        else
            state.Write(request.Key, entry, request.Value.Span, KvChange.Replace, lease);
        return new KvResult(KvStatus.Ok) { Page = previous };
    }

    private KvResult Append(KvRequest request)
    {
        var entry = state.Store.Find(request.Key);
        var length = (entry?.Length ?? 0) + (long)request.Value.Length;
        if (run.Limits.TooLong(length) is { } tooLong)
            return run.Refuse(tooLong);
        state.Write(request.Key, entry, request.Value.Span, KvChange.Extend, entry?.Lease ?? 0);
        return new KvResult(KvStatus.Ok);
    }

    private KvResult Delete(KvRequest request)
    {
        if (state.Store.Find(request.Key) is not { } entry)
            return new KvResult(KvStatus.Ok) { Page = request.ReturnPrevious ? new KvPage([], null) : null };
        var previous = reads.Previous(request, entry);
        state.Delete(entry);
        return new KvResult(KvStatus.Ok) { Succeeded = true, Page = previous };
    }

    private KvResult Swap(KvRequest request)
    {
        var entry = state.Store.Find(request.Key);
        if (!KvCondition.Holds(state, new KvCompare(request.Key, request.Expected), entry))
            return new KvResult(KvStatus.Ok, entry?.Value);
        return Put(request, entry) with { Succeeded = true };
    }

    private KvResult DeleteRange(KvRequest request)
    {
        var range = request.Range!;
        var count = new KvScanner(state).Count(range);
        if (count > state.Sizes.DeletedKeys && !run.Limits.HasEtcdRules)
            return run.Refuse(KvReason.TooManyKeys, count, state.Sizes.DeletedKeys);
        var previous = request.ReturnPrevious ? reads.Previous(range, count) : new KvPage([], null);
        if (!run.IsRefused)
            deletion.Delete(range);
        return new KvResult(KvStatus.Ok) { Page = previous with { Count = count }, Succeeded = count > 0 };
    }

    private KvResult Transact(KvTransaction transaction)
    {
        var branch = HasPausedTransaction ? _paused.Pop() : ChooseBranch(transaction);
        for (var i = branch.Next; i < branch.Operations.Count && !run.IsRefused; i++)
        {
            var operation = branch.Operations[i];
            branch.Results[i] = Run(operation);
            if (!deletion.IsOpen)
                continue;
            // A deletion has its result already. An inner transaction must be entered again.
            var next = operation.Transaction is null ? i + 1 : i;
            _paused.Push(branch with { Next = next });
            return default;
        }

        // A single operation may read a value of any size.
        if (branch.Operations.Count > 1)
            reads.CheckSize();
        return new KvResult(KvStatus.Ok) { Succeeded = branch.Holds, Results = branch.Results };
    }

    private Branch ChooseBranch(KvTransaction transaction)
    {
        var holds = compares.Decide(transaction);
        var operations = holds ? transaction.Then : transaction.Else;
        return new Branch(holds, operations, new KvResult[operations.Count], Next: 0);
    }

    /// <summary>The branch of a transaction that runs, with the results before its next operation.</summary>
    private readonly record struct Branch(
        bool Holds, IReadOnlyList<KvRequest> Operations, KvResult[] Results, int Next);
}
