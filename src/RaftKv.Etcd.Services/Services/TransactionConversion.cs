using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>Converts writes and transactions.</summary>
internal static class TransactionConversion
{
    /// <summary>Converts a put. Only a whole request is marked as etcd's, not the parts of a transaction.</summary>
    public static KvRequest ToRequest(PutRequest put, bool isPart) =>
        new(KvOperation.Put, RangeConversion.ToKey(put.Key), put.Value.Memory)
        {
            IsOfEtcd = !isPart,
            Lease = put.Lease,
            KeepValue = put.IgnoreValue,
            KeepLease = put.IgnoreLease,
            ReturnPrevious = put.PrevKv,
        };

    public static KvRequest ToRequest(DeleteRangeRequest delete) =>
        (delete.RangeEnd.IsEmpty
            ? KvRequest.Delete(RangeConversion.ToKey(delete.Key))
            : KvRequest.DeleteRange(RangeConversion.ToScan(delete.Key, delete.RangeEnd))) with
        {
            ReturnPrevious = delete.PrevKv,
        };

    public static KvTransaction ToTransaction(TxnRequest request) => new(
        [.. request.Compare.Select(ToCompare)],
        [.. request.Success.Select(ToRequest)],
        [.. request.Failure.Select(ToRequest)]);

    /// <summary>Whether the transaction only reads, and may show an earlier state.</summary>
    public static bool IsSerializable(TxnRequest request) =>
        request.Success.Concat(request.Failure).All(operation => operation.RequestRange is { Serializable: true });

    public static PutResponse ToPut(in KvResult result, ResponseHeader header) => new()
    {
        Header = header,
        PrevKv = result.Page is { Items: [var previous, ..] } ? RangeConversion.ToKeyValue(previous) : null,
    };

    public static DeleteRangeResponse ToDelete(in KvResult result, ResponseHeader header)
    {
        var response = new DeleteRangeResponse
        {
            Header = header,
            Deleted = result.Page?.Count ?? (result.Succeeded ? 1 : 0),
        };
        if (result.Page is { } page)
            response.PrevKvs.AddRange(page.Items.Select(item => RangeConversion.ToKeyValue(item)));
        return response;
    }

    public static TxnResponse ToResponse(TxnRequest request, in KvResult result, ResponseHeader header)
    {
        var beforeFirstWrite = new List<ResponseHeader>();
        var hasWritten = false;
        var response = Convert(request, result, header);
        // An inner header has the revision of its moment, and the first write makes the new one.
        if (hasWritten)
            beforeFirstWrite.ForEach(inner => inner.Revision--);
        return response;

        TxnResponse Convert(TxnRequest transaction, in KvResult outcome, ResponseHeader outer)
        {
            var converted = new TxnResponse { Header = outer, Succeeded = outcome.Succeeded };
            var operations = outcome.Succeeded ? transaction.Success : transaction.Failure;
            for (var i = 0; i < operations.Count; i++)
            {
                var (operation, part) = (operations[i], outcome.Results![i]);
                var inner = new ResponseHeader { Revision = header.Revision };
                var answer = operation switch
                {
                    { RequestRange: { } range } =>
                        new ResponseOp { ResponseRange = RangeConversion.ToResponse(range, part.Page!, inner) },
                    { RequestPut: not null } => new ResponseOp { ResponsePut = ToPut(part, inner) },
                    { RequestDeleteRange: not null } => new ResponseOp { ResponseDeleteRange = ToDelete(part, inner) },
                    _ => new ResponseOp { ResponseTxn = Convert(operation.RequestTxn, part, new ResponseHeader()) },
                };
                hasWritten |= answer is { ResponsePut: not null } or { ResponseDeleteRange.Deleted: > 0 };
                if (!hasWritten)
                    beforeFirstWrite.Add(inner);
                converted.Responses.Add(answer);
            }

            return converted;
        }
    }

    private static KvRequest ToRequest(RequestOp operation) => operation.RequestCase switch
    {
        RequestOp.RequestOneofCase.RequestRange => KvRequest.Scan(RangeConversion.ToScan(operation.RequestRange)),
        RequestOp.RequestOneofCase.RequestPut => ToRequest(operation.RequestPut, isPart: true),
        RequestOp.RequestOneofCase.RequestDeleteRange => ToRequest(operation.RequestDeleteRange),
        _ => KvRequest.Transact(ToTransaction(operation.RequestTxn)),
    };

    private static KvCompare ToCompare(Compare compare)
    {
        var relation = compare.Result switch
        {
            Compare.Types.CompareResult.Equal => KvRelation.Equal,
            Compare.Types.CompareResult.Greater => KvRelation.Greater,
            Compare.Types.CompareResult.Less => KvRelation.Less,
            Compare.Types.CompareResult.NotEqual => KvRelation.NotEqual,
            _ => throw Invalid(),
        };
        var condition = compare.Target switch
        {
            Compare.Types.CompareTarget.Value => new KvCompare(KvKey.Empty, compare.Value.Memory),
            Compare.Types.CompareTarget.Version => Of(KvTarget.Version, compare.Version),
            Compare.Types.CompareTarget.Create => Of(KvTarget.CreateRevision, compare.CreateRevision),
            Compare.Types.CompareTarget.Mod => Of(KvTarget.ModRevision, compare.ModRevision),
            Compare.Types.CompareTarget.Lease => Of(KvTarget.Lease, compare.Lease),
            _ => throw Invalid(),
        };
        return compare.RangeEnd.IsEmpty
            ? condition with { Key = RangeConversion.ToKey(compare.Key), Relation = relation }
            : condition with { Range = RangeConversion.ToScan(compare.Key, compare.RangeEnd), Relation = relation };

        static KvCompare Of(KvTarget target, long number) =>
            new(KvKey.Empty, null) { Target = target, Number = number };

        static EtcdException Invalid() => EtcdException.Of(GrpcStatus.InvalidArgument, "invalid compare");
    }
}
