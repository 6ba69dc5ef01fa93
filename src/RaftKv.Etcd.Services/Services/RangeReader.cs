using System.Runtime.CompilerServices;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>
/// Executes the request of one call whose result may have any size. The result has the first page of each range, and
/// this member reads the rest from its own state, a slice in each turn of the loop.
/// </summary>
internal sealed class RangeReader(Store store, Call call) : IDisposable
{
    private static readonly RangeRequest _everything = new();

    private readonly KvViews _views = new(store.Server.StateMachine);
    private long _reservedBytes;
    private bool _hasWritten;
    private CancellationTokenRegistration? _onStateEnd;
    private ReaderBacklog? _backlog;

    /// <summary>The memory that the result has in the node's account.</summary>
    public long ReservedBytes => _reservedBytes;

    /// <inheritdoc cref="Store.ExecuteAsync"/>
    public ValueTask<KvResult> ExecuteAsync(KvRequest request, bool isSerializable = false)
    {
        request = request with { Views = _views, IsOfEtcd = true };
        return !request.IsReadOnly ? WriteAsync(request)
            : isSerializable ? ReadSerializableAsync(request)
            : store.ExecuteAsync(request, call.Cancellation);
    }

    private async ValueTask<KvResult> ReadSerializableAsync(KvRequest request)
    {
        await store.CatchUpAsync();
        return await store.ExecuteAsync(request, call.Cancellation, isSerializable: true);
    }

    private async ValueTask<KvResult> WriteAsync(KvRequest request)
    {
        KvResult result;
        try
        {
            result = await store.ExecuteAsync(request, call.Cancellation);
        }
        catch (EtcdException) when (_views.Result is not null || store.Server.StateMachine.IsApplying(_views))
        {
            // The write is committed. A large deletion may take longer than the time-out, but it will end.
            await store.WaitUntilAsync(() => !store.Server.StateMachine.IsApplying(_views), call.Cancellation);
            if (_views.Result is not { Status: KvStatus.Ok } applied)
                throw;
            result = applied;
        }

        _hasWritten = true;
        if (!IsPartial(result))
            return result;
        try
        {
            // After the barrier, this member has applied the write.
            if (_views.Result is null)
                await store.Reads.PassBarrierAsync(call.Cancellation);
        }
        catch (EtcdException)
        {
            // The write has happened, so the client must not get an error that denies it.
        }

        return _views.Result ?? throw Failures.TimedOut();
    }

    /// <summary>Reads the keys of a page of the result, and those that follow it.</summary>
    /// <param name="page">The page.</param>
    /// <param name="limit">The most keys; 0: all.</param>
    /// <param name="withValues">Whether the caller needs the values.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async IAsyncEnumerable<IReadOnlyList<KvItem>> ReadAsync(
        KvPage page, long limit = 0, bool withValues = true,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        yield return page.Items;
        var view = page.Rest;
        var left = Math.Min(page.Count, limit > 0 ? limit : long.MaxValue) - page.Items.Count;
        while (left > 0 && view is not null)
        {
            // The keys that the call has collected must make room for a snapshot, too.
            _onStateEnd ??= call.FailOn(StateEnded, view.StateEnds);
            RequireSmallBacklog();
            var most = (int)Math.Min(left, store.Server.Limits.MaxScanItems);
            var items = await store.ReadStateAsync(() => view.Read(most, withValues), cancellationToken)
                ?? throw StateEnded();
            left -= items.Count;
            yield return items;
        }
    }

    /// <summary>Sends the response to a range.</summary>
    public async Task SendAsync(RangeRequest request, KvResult result)
    {
        var response = new RangeResponse { Header = store.Header(result.Revision), Count = result.Page!.Count };
        (var keys, response.More) = await SelectAsync(request, result.Page);
        await SendAsync(response, response.Kvs, RangeResponse.KvsFieldNumber, keys);
    }

    /// <summary>Sends the response to a range in parts, each about as long as the longest request.</summary>
    public async Task StreamAsync(RangeRequest request, KvResult result)
    {
        var (keys, more) = await SelectAsync(request, result.Page!);
        _views.Dispose();
        var part = new RangeResponse();
        var bytes = 0L;
        foreach (var key in keys)
        {
            var size = key.CalculateSize();
            if (part.Kvs.Count > 0 && bytes + size > store.Limits.MaxRequestBytes)
            {
                await call.WriteAsync(new RangeStreamResponse { RangeResponse = part });
                part = new RangeResponse();
                bytes = 0;
            }

            part.Kvs.Add(key);
            bytes += size;
        }

        part.Header = store.Header(result.Revision);
        part.More = more;
        part.Count = result.Page!.Count;
        await call.WriteAsync(new RangeStreamResponse { RangeResponse = part });
    }

    /// <summary>Sends the response to a deletion.</summary>
    public async Task SendAsync(DeleteRangeResponse response, KvResult result)
    {
        if (result.Page is not { Rest: not null } page)
        {
            call.Write(response);
            return;
        }

        response.PrevKvs.Clear();
        var (keys, _) = await SelectAsync(_everything, page);
        await SendAsync(response, response.PrevKvs, DeleteRangeResponse.PrevKvsFieldNumber, keys);
    }

    /// <summary>Sends the response to a transaction.</summary>
    public async Task SendAsync(TxnRequest request, TxnResponse response, KvResult result)
    {
        await CompleteAsync(request, response, result);
        _views.Dispose();
        call.Write(response);
        if (_reservedBytes > 0)
            await call.FlushAsync();
    }

    /// <summary>Frees the views and the memory.</summary>
    public void Dispose()
    {
        _onStateEnd?.Unregister();
        _views.Dispose();
        store.Memory.Change(_reservedBytes, 0);
        _reservedBytes = 0;
    }

    /// <summary>A page that ends at the limit of its range counts, too, which costs only a wait.</summary>
    private static bool IsPartial(KvResult result) =>
        result.Page?.Next is not null || result.Results?.Any(IsPartial) == true;

    /// <summary>Clients retry after "leader changed", which is safe only for a read.</summary>
    private EtcdException StateEnded() => _hasWritten ? Failures.TimedOut() : Failures.LeaderChanged();

    /// <summary>The code "unavailable" does not deny that a write was applied.</summary>
    private void RequireSmallBacklog()
    {
        _backlog ??= new ReaderBacklog(store.Server.StateMachine);
        if (_backlog.WhyTooLarge() is { } problem)
            throw EtcdException.Of(GrpcStatus.Unavailable, problem);
    }

    private async ValueTask SendAsync(
        Google.Protobuf.IMessage response, ICollection<Protocol.KeyValue> list, int field,
        IEnumerable<Protocol.KeyValue> keys)
    {
        // A slow client must not keep the history from shrinking.
        _views.Dispose();
        if (_reservedBytes > 0)
            await call.WriteListAsync(response, list, field, keys);
        else
            call.Write(response, list, keys);
    }

    /// <summary>Replaces the keys of each range of which the result has only a part.</summary>
    private async ValueTask CompleteAsync(TxnRequest request, TxnResponse response, KvResult result)
    {
        var operations = result.Succeeded ? request.Success : request.Failure;
        for (var i = 0; i < operations.Count; i++)
        {
            var (answer, part) = (response.Responses[i], result.Results![i]);
            if (answer.ResponseTxn is { } nested)
                await CompleteAsync(operations[i].RequestTxn, nested, part);
            if (part.Page is not { Rest: not null } page)
                continue;
            var (keys, more) = await SelectAsync(operations[i].RequestRange ?? _everything, page, keepsMessages: true);
            if (answer.ResponsePut is { } put)
            {
                put.PrevKv = keys.Single();
                continue;
            }

            answer.ResponseRange?.More = more;
            var list = answer.ResponseRange?.Kvs ?? answer.ResponseDeleteRange.PrevKvs;
            list.Clear();
            await store.ForEachAsync(keys, list.Add, call.Cancellation);
        }
    }

    /// <summary>Reads, filters and sorts a range.</summary>
    /// <exception cref="EtcdException">Other large ranges use the memory that this one needs.</exception>
    private async ValueTask<(IEnumerable<Protocol.KeyValue> Keys, bool More)> SelectAsync(
        RangeRequest request, KvPage page, bool keepsMessages = false)
    {
        var selection = new RangeSelection(request, keepsMessages);
        if (page.Rest is not { } view)
        {
            selection.Add(page.Items);
            if (selection.Bytes > MemoryAccount.SmallBytes && !_hasWritten)
                Reserve(0, selection.Bytes, isOnePage: true);
            return selection.Finish();
        }

        long reserved = 0;
        var limit = RangeSelection.KeysToRead(request);
        await foreach (var items in ReadAsync(page, limit, RangeSelection.NeedsValues(request), call.Cancellation))
        {
            selection.Add(items);
            Reserve(reserved, reserved = selection.Bytes);
            if (selection.IsComplete)
                break;
        }

        view.Dispose();
        await store.ForEachAsync(Enumerable.Range(0, selection.Unsorted), _ => selection.SortNext(), call.Cancellation);
        return selection.Finish();
    }

    private void Reserve(long from, long to, bool isOnePage = false)
    {
        try
        {
            store.Memory.Change(from, to, isOnePage);
            _reservedBytes += to - from;
        }
        catch (EtcdException) when (_hasWritten)
        {
            throw EtcdException.Of(
                GrpcStatus.Unknown, "the request was applied, but this member has no memory for its response");
        }
    }
}
