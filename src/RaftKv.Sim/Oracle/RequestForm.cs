using Google.Protobuf;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Sim.Oracle;

/// <summary>The checks that etcd makes of a request before it looks at the caller or at the keys.</summary>
internal static class RequestForm
{
    public static EtcdError? Refusal(IMessage request, int maxOperations, bool refusesUnknownCompares = false) =>
        Malformed(request, maxOperations) ?? request switch
        {
            TxnRequest txn when WritesOf(txn.Success) is null || WritesOf(txn.Failure) is null =>
                EtcdError.DuplicateKey,
            TxnRequest txn when refusesUnknownCompares && HasUnknownCompare(txn) => EtcdError.InvalidCompare,
            _ => null,
        };

    private static bool HasUnknownCompare(TxnRequest txn) =>
        txn.Compare.Any(compare => !Enum.IsDefined(compare.Result) || !Enum.IsDefined(compare.Target))
        || txn.Success.Concat(txn.Failure).Any(inner => inner.RequestTxn is { } nested && HasUnknownCompare(nested));

    private static EtcdError? Malformed(IMessage? request, int maxOperations) => request switch
    {
        null => EtcdError.KeyNotFound,
        RangeRequest { Key.IsEmpty: true } or PutRequest { Key.IsEmpty: true } => EtcdError.EmptyKey,
        DeleteRangeRequest { Key.IsEmpty: true } => EtcdError.EmptyKey,
        RangeRequest range when !Enum.IsDefined(range.SortOrder) || !Enum.IsDefined(range.SortTarget) =>
            EtcdError.InvalidSortOption,
        PutRequest { IgnoreValue: true, Value.IsEmpty: false } => EtcdError.ValueProvided,
        PutRequest { IgnoreLease: true, Lease: not 0 } => EtcdError.LeaseProvided,
        TxnRequest txn when LongestList(txn) > maxOperations => EtcdError.TooManyOperations,
        TxnRequest txn when txn.Compare.Any(compare => compare.Key.IsEmpty) => EtcdError.EmptyKey,
        TxnRequest txn => txn.Success.Concat(txn.Failure)
            .Select(inner => Malformed(KeyCalls.RequestOf(inner), maxOperations - LongestList(txn)))
            .FirstOrDefault(error => error is not null),
        _ => null,
    };

    private static int LongestList(TxnRequest txn) =>
        Math.Max(txn.Compare.Count, Math.Max(txn.Success.Count, txn.Failure.Count));

    /// <summary>
    /// What a branch may put and delete, or null if it writes a key twice. etcd overlooks two cases: a deletion without
    /// an end, and a deletion in an inner transaction that follows the inner transaction with the put.
    /// </summary>
    private static Writes? WritesOf(IList<RequestOp> branch)
    {
        var writes = new Writes([], [.. branch.Select(inner => inner.RequestDeleteRange).OfType<DeleteRangeRequest>()]);
        foreach (var inner in branch.Select(inner => inner.RequestTxn).OfType<TxnRequest>())
        {
            if (WritesOf(inner.Success) is not { } success || WritesOf(inner.Failure) is not { } failure
                || !success.Puts.Union(failure.Puts).All(writes.TryPut))
            {
                return null;
            }

            writes.Deletions.AddRange([.. success.Deletions, .. failure.Deletions]);
        }

        return branch.All(inner => inner.RequestPut is null || writes.TryPut(inner.RequestPut.Key)) ? writes : null;
    }

    private sealed record Writes(HashSet<ByteString> Puts, List<DeleteRangeRequest> Deletions)
    {
        public bool TryPut(ByteString key) => Puts.Add(key) && !Deletions.Any(delete =>
            !KeySpace.IsOpen(delete.RangeEnd) && KeySpace.Covers(delete.Key, delete.RangeEnd, key));
    }
}
