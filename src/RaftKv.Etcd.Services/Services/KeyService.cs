using Google.Protobuf;
using Google.Protobuf.Collections;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using static RaftKv.Etcd.Protocol.RangeRequest.Types;

namespace RaftKv.Etcd.Services;

/// <summary>The service <c>KV</c>: reads, writes, transactions and compaction.</summary>
/// <remarks>As in etcd, a malformed request is refused before the caller's permissions are checked.</remarks>
internal sealed class KeyService(Store store, CallAccess access, MemberRules rules)
{
    /// <summary>More than a transaction has with the default limit, unless it nests others.</summary>
    private const int ManyOperations = 3 * 128;

    /// <summary>The work of checking and converting a compare or an operation.</summary>
    private const int OperationWork = 8;

    public IEnumerable<Method> Methods =>
    [
        OfKeys("Range", "kv/range", RangeRequest.Parser, ReadAsync) with { ServesOnLearner = true },
        Method.Stream("/etcdserverpb.KV/RangeStream", "", RangeRequest.Parser, StreamRangeAsync)
            with { Needs = MemberNeed.FirstRead },
        OfKeys("Put", "kv/put", PutRequest.Parser, PutAsync),
        OfKeys("DeleteRange", "kv/deleterange", DeleteRangeRequest.Parser, DeleteAsync),
        OfKeys("Txn", "kv/txn", TxnRequest.Parser, TransactAsync),
        Method.Unary("/etcdserverpb.KV/Compact", "kv/compaction", CompactionRequest.Parser, Method.ForAdministrators,
            CompactAsync),
    ];

    /// <summary>Creates a method that reserves what its keys need, in <see cref="Store.AnswerAsync"/>.</summary>
    private static Method OfKeys<TRequest>(
        string name, string jsonPath, MessageParser<TRequest> parser, Func<TRequest, Call, Task> answer)
        where TRequest : class, IMessage<TRequest> =>
        Method.Chunked($"/etcdserverpb.KV/{name}", jsonPath, parser, answer)
            with
        { ReservesFirst = false, Needs = MemberNeed.FirstRead };

    /// <summary>A transaction without any key needs no login.</summary>
    private static bool HasKeys(TxnRequest request) => request.Compare.Count > 0 || request.Success
        .Concat(request.Failure).Any(operation => operation.RequestTxn is not { } nested || HasKeys(nested));

    private static int OperationsIn(TxnRequest request) =>
        request.Compare.Count + OperationsIn(request.Success) + OperationsIn(request.Failure);

    private static int OperationsIn(RepeatedField<RequestOp> branch)
    {
        var count = branch.Count;
        for (var i = 0; i < branch.Count; i++)
            count += branch[i].RequestTxn is { } nested ? OperationsIn(nested) : 0;
        return count;
    }

    private Task ReadAsync(RangeRequest request, Call call) =>
        RangeSelection.IsPlainGet(request) && !Tracing.IsWanted ? GetAsync(request, call) : RangeAsync(request, call);

    /// <summary>
    /// Reads one key, which needs no views and no selection. It waits for the barrier here, because each further method
    /// that waits would allocate its state.
    /// </summary>
    private async Task GetAsync(RangeRequest request, Call call)
    {
        rules.RequireVoter();
        RangeConversion.Check(request);
        var range = RangeConversion.ToScan(request.Key, request.RangeEnd);
        var get = await access.PermitAsync(new(KvOperation.Scan, KvKey.Empty) { Range = range, IsOfEtcd = true }, call);
        await store.Reads.PassBarrierAsync(call);
        await SendKeyAsync(request, get, call);
    }

    private async Task SendKeyAsync(RangeRequest request, KvRequest get, Call call)
    {
        var result = await store.AnswerAsync(get, call, isSerializable: true);
        access.Confirm(get, call);
        var items = result.Page!.Items;
        if (items is [{ Value.Length: > MemoryAccount.SmallBytes }])
        {
            using var reader = new RangeReader(store, call);
            await reader.SendAsync(request, result);
            return;
        }

        var response = new RangeResponse { Header = store.Header(result.Revision), Count = items.Count };
        response.Kvs.Capacity = items.Count;
        if (items is [var item])
            response.Kvs.Add(RangeConversion.ToKeyValue(item));
        call.Write(response);
    }

    private async Task RangeAsync(RangeRequest request, Call call)
    {
        if (!request.Serializable)
            rules.RequireVoter();
        RangeConversion.Check(request);
        var scan = await access.PermitAsync(KvRequest.Scan(RangeConversion.ToScan(request)), call);
        using var reader = new RangeReader(store, call);
        var result = await reader.ExecuteAsync(scan, request.Serializable);
        access.Confirm(scan, call);
        await reader.SendAsync(request, result);
    }

    private async Task StreamRangeAsync(Call call)
    {
        var request = await call.ReadAsync(RangeRequest.Parser) ?? throw Method.NoRequest(call);
        RangeConversion.Check(request);
        var isByKey = request is { SortOrder: SortOrder.Ascend, SortTarget: SortTarget.Key };
        if (request.SortOrder != SortOrder.None && !isByKey)
            throw EtcdException.Unimplemented("RangeStream does not support custom sort orders");
        if (RangeSelection.HasFilter(request))
            throw EtcdException.Unimplemented("RangeStream does not support revision filters");
        var scan = await access.PermitAsync(KvRequest.Scan(RangeConversion.ToScan(request)), call);
        using var reader = new RangeReader(store, call);
        using var parts = new RangeParts(store, call, request);
        await SendFirstAsync();
        while (!parts.IsComplete)
            await parts.SendNextAsync();

        // A method of its own, so that the first page does not stay in memory until the end.
        async Task SendFirstAsync()
        {
            var result = await reader.ExecuteAsync(scan, request.Serializable);
            access.Confirm(scan, call);
            await parts.SendFirstAsync(result, reader);
        }
    }

    private async Task PutAsync(PutRequest request, Call call)
    {
        TransactionCheck.Check(request);
        var put = await access.PermitAsync(TransactionConversion.ToRequest(request, isPart: false), call);
        try
        {
            var result = await store.AnswerAsync(put, call);
            call.Write(TransactionConversion.ToPut(result, store.Header(result.Revision)));
        }
        catch (EtcdException missing) when (request.Lease != 0 && missing.Reason == KvReason.KeyNotFound)
        {
            // The store looks for the key first. Outside a transaction, etcd looks for the lease first.
            var read = await store.ExecuteAsync(KvRequest.ReadLeases(request.Lease), call.Cancellation);
            throw read.Leases is [] ? Failures.LeaseNotFound() : missing;
        }
    }

    private async Task DeleteAsync(DeleteRangeRequest request, Call call)
    {
        TransactionCheck.Check(request);
        var delete = await access.PermitAsync(TransactionConversion.ToRequest(request), call);
        using var reader = new RangeReader(store, call);
        var result = await reader.ExecuteAsync(delete);
        await reader.SendAsync(TransactionConversion.ToDelete(result, store.Header(result.Revision)), result);
    }

    private async Task TransactAsync(TxnRequest request, Call call)
    {
        if (OperationsIn(request) is > ManyOperations and var operations)
            await WaitForTurnAsync(operations, call);
        TransactionCheck.Check(request, store.Limits.MaxTransactionOperations);
        var transaction = KvRequest.Transact(TransactionConversion.ToTransaction(request));
        if (call.Token is not null || HasKeys(request))
            transaction = await access.PermitAsync(transaction, call);
        using var reader = new RangeReader(store, call);
        var result = await reader.ExecuteAsync(transaction, TransactionConversion.IsSerializable(request));
        access.Confirm(transaction, call);
        await reader.SendAsync(
            request, TransactionConversion.ToResponse(request, result, store.Header(result.Revision)), result);
    }

    /// <summary>Lets long transactions begin in different turns. Checking and converting one cannot pause.</summary>
    private async Task WaitForTurnAsync(int operations, Call call)
    {
        var share = store.Turns.LongReads;
        if (!share.HasBudget)
            await share.WaitUnlessCancelledAsync(call.Connection, call.Cancellation);
        call.Cancellation.ThrowIfCancellationRequested();
        share.Spend(OperationWork * operations);
    }

    private async ValueTask<CompactionResponse> CompactAsync(CompactionRequest request, Call call)
    {
        if (request.Revision < 1)
            throw EtcdException.Of(GrpcStatus.OutOfRange, Failures.Compacted);
        var result = await store.ExecuteAsync(KvRequest.Compact(request.Revision), call.Cancellation);
        return new CompactionResponse { Header = store.Header(result.Revision) };
    }
}
