using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Etcd.Services;

/// <summary>
/// Checks writes and transactions before anything is executed, as etcd does. No transaction may put a key twice, or put
/// and delete it, unless only one of both can happen.
/// </summary>
internal static class TransactionCheck
{
    public static void Check(PutRequest put)
    {
        if (put.Key.IsEmpty)
            throw Failures.EmptyKey();
        if (put.IgnoreValue && !put.Value.IsEmpty)
            throw EtcdException.Of(GrpcStatus.InvalidArgument, "value is provided");
        if (put.IgnoreLease && put.Lease != 0)
            throw EtcdException.Of(GrpcStatus.InvalidArgument, "lease is provided");
    }

    public static void Check(DeleteRangeRequest delete)
    {
        if (delete.Key.IsEmpty)
            throw Failures.EmptyKey();
    }

    /// <exception cref="EtcdException">The transaction is invalid.</exception>
    public static void Check(TxnRequest request, int maxOperations)
    {
        CheckOperations(request, maxOperations);
        FindWrites(request.Success);
        FindWrites(request.Failure);
    }

    private static void CheckOperations(TxnRequest request, int most)
    {
        var count = Math.Max(request.Compare.Count, Math.Max(request.Success.Count, request.Failure.Count));
        if (count > most)
            throw Failures.TooManyOperations();
        if (request.Compare.Any(compare => compare.Key.IsEmpty))
            throw Failures.EmptyKey();
        foreach (var operation in request.Success.Concat(request.Failure))
        {
            if (operation.RequestRange is { } range)
                RangeConversion.Check(range);
            else if (operation.RequestPut is { } put)
                Check(put);
            else if (operation.RequestDeleteRange is { } delete)
                Check(delete);
            else if (operation.RequestTxn is { } nested)
                CheckOperations(nested, most - count);
            else
                throw Failures.KeyNotFound();
        }
    }

    /// <summary>Collects the keys that a branch may put and the ranges that it may delete.</summary>
    private static (HashSet<ByteString> Puts, DeletedRanges Deletes) FindWrites(IEnumerable<RequestOp> branch)
    {
        var puts = new HashSet<ByteString>();
        var deletes = new DeletedRanges();
        foreach (var delete in branch.Select(operation => operation.RequestDeleteRange).OfType<DeleteRangeRequest>())
            deletes.Add(delete);
        foreach (var nested in branch.Select(operation => operation.RequestTxn).OfType<TxnRequest>())
        {
            var (success, failure) = (FindWrites(nested.Success), FindWrites(nested.Failure));
            // Both branches may put the same key, because only one of them runs.
            AddAll(success.Puts.Union(failure.Puts));
            deletes.Add(success.Deletes);
            deletes.Add(failure.Deletes);
        }

        AddAll(branch.Select(operation => operation.RequestPut).OfType<PutRequest>().Select(put => put.Key));
        return (puts, deletes);

        void AddAll(IEnumerable<ByteString> keys)
        {
            foreach (var key in keys)
                if (!puts.Add(key) || deletes.Contains(key.Span))
                    throw EtcdException.Of(GrpcStatus.InvalidArgument, "duplicate key given in txn request");
        }
    }
}
