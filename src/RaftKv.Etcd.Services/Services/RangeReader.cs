using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>
/// Executes the request of one call whose result may have any size. The result has the first page of each range, and
/// this member reads the rest from its own state, a slice in each turn of the loop.
/// </summary>
internal sealed class RangeReader(Store store, Call call) : IDisposable
{
    /// <summary>The memory of the response to one operation of a transaction, without its keys.</summary>
    private const int OperationBytes = 320;

    private static readonly RangeRequest _everything = new();

    private readonly KvViews _views = new(store.StateMachine);
    private ReadScope? _scope;
    private long _heldBytes;
    private bool _isLong;
    private bool _hasWritten;

    /// <inheritdoc cref="Store.AnswerAsync"/>
    public ValueTask<KvResult> ExecuteAsync(KvRequest request, bool isSerializable = false)
    {
        request = request with { Views = _views, IsOfEtcd = true };
        return !request.IsReadOnly ? WriteAsync(request)
            : isSerializable ? ReadSerializableAsync(request)
            : store.AnswerAsync(request, call);
    }

    private async ValueTask<KvResult> ReadSerializableAsync(KvRequest request)
    {
        await store.CatchUpAsync();
        return await store.AnswerAsync(request, call, isSerializable: true);
    }

    private async ValueTask<KvResult> WriteAsync(KvRequest request)
    {
        KvResult result;
        try
        {
            result = await store.AnswerAsync(request, call);
        }
        catch (EtcdException) when (_views.Result is not null || store.StateMachine.IsApplying(_views))
        {
            // The write is committed. A large deletion may take longer than the time-out, but it will end.
            await store.WaitUntilAsync(() => !store.StateMachine.IsApplying(_views), call.Cancellation);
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
    public async IAsyncEnumerable<IReadOnlyList<KvItem>> ReadAsync(KvPage page, long limit = 0, bool withValues = true)
    {
        yield return page.Items;
        var view = page.Rest;
        var left = Math.Min(page.Count, limit > 0 ? limit : long.MaxValue) - page.Items.Count;
        while (left > 0 && view is not null)
        {
            _scope ??= store.Gate.Open(call);
            // The keys that the call has collected must make room for a snapshot, too.
            _scope.OnStateEnd(() => call.Cancel(StateEnded()), view.StateEnds);
            // The code "unavailable" does not deny that a write was applied.
            if (_scope.WhyTooSlow() is { } problem)
                throw EtcdException.Of(GrpcStatus.Unavailable, problem);
            var most = (int)Math.Min(left, store.Settings.Limits.MaxScanItems);
            var items = await store.ReadStateAsync(() => view.Read(most, withValues), call)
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
        await SendAsync(new ListResponse(response, response.Kvs, RangeResponse.KvsFieldNumber, keys));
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
        await SendAsync(new ListResponse(response, response.PrevKvs, DeleteRangeResponse.PrevKvsFieldNumber, keys));
    }

    /// <summary>Sends the response to a transaction.</summary>
    public async Task SendAsync(TxnRequest request, TxnResponse response, KvResult result)
    {
        Hold(FirstPagesOf(result), isLong: false);
        await CompleteAsync(request, response, result);
        _views.Dispose();
        call.Write(response);
    }

    /// <summary>Frees the views. The memory stays with the call until its response is sent.</summary>
    public void Dispose()
    {
        _scope?.Dispose();
        _views.Dispose();
    }

    /// <summary>A page that ends at the limit of its range counts, too, which costs only a wait.</summary>
    private static bool IsPartial(KvResult result) =>
        result.Page?.Next is not null || result.Results?.Any(IsPartial) == true;

    /// <summary>The memory of the messages that a transaction's result becomes.</summary>
    private static long FirstPagesOf(KvResult result) =>
        result.Results is { } parts ? parts.Sum(part => OperationBytes + FirstPagesOf(part))
        : result.Page is { } page ? BytesOf(page)
        : 0;

    private static long BytesOf(KvPage page) => page.Items.Sum(item => RangeSelection.BytesOf(item, isMessage: true));

    /// <summary>Clients retry after "leader changed", which is safe only for a read.</summary>
    private EtcdException StateEnded() => _hasWritten ? Failures.TimedOut() : Failures.LeaderChanged();

    private ValueTask SendAsync(ListResponse list)
    {
        // A slow client must not keep the history from shrinking.
        _views.Dispose();
        if (_heldBytes > (_isLong ? 0 : MemoryAccount.SmallBytes))
            return call.WriteListAsync(list);
        call.Write(list.ToMessage());
        return default;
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
            await store.ForEachAsync(keys, list.Add, call);
        }
    }

    /// <summary>Reads, filters and sorts a range.</summary>
    /// <exception cref="EtcdException">Other large ranges use the memory that this one needs.</exception>
    public async ValueTask<(IEnumerable<Protocol.KeyValue> Keys, bool More)> SelectAsync(
        RangeRequest request, KvPage page, bool keepsMessages = false)
    {
        var selection = new RangeSelection(request, keepsMessages);
        if (page.Rest is not { } view)
        {
            selection.Add(page.Items);
            Hold(selection.Bytes, isLong: false);
            return selection.Finish();
        }

        // A transaction has counted the first page, which the selection takes over.
        var otherRanges = _heldBytes - (keepsMessages ? BytesOf(page) : 0);
        var limit = RangeSelection.KeysToRead(request);
        await foreach (var items in ReadAsync(page, limit, RangeSelection.NeedsValues(request)))
        {
            selection.Add(items);
            Hold(otherRanges + selection.Bytes, isLong: true);
            if (selection.IsComplete)
                break;
        }

        view.Dispose();
        await store.ForEachAsync(Enumerable.Range(0, selection.Unsorted), _ => selection.SortNext(), call);
        return selection.Finish();
    }

    /// <summary>Tells the call the memory of all that its response has so far.</summary>
    private void Hold(long bytes, bool isLong)
    {
        _isLong |= isLong;
        _heldBytes = bytes;
        if (call.Hold(bytes, _isLong) is not { } refusal)
            return;
        throw _hasWritten
            ? EtcdException.Of(
                GrpcStatus.Unknown, "the request was applied, but this member has no memory for its response")
            : refusal;
    }
}
