using RaftKv.Consensus;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>
/// Sends the responses of <c>RangeStream</c>. It reads a slice when the client has taken the previous one, so a range
/// of any length needs the memory of one page. All slices show the revision of the first.
/// </summary>
internal sealed class RangeParts(Store store, Call call, RangeRequest request) : IDisposable
{
    private readonly ReadScope _scope = store.Gate.Open(call);

    // The fields that only the last response has.
    private readonly RangeResponse _end = new();
    private KvView? _rest;
    private long _keysLeft;
    private EtcdException? _tooSlow;

    /// <summary>Whether the last response has been sent.</summary>
    public bool IsComplete => _keysLeft == 0;

    /// <summary>Sends the first page of a range, or all of a range that must be sorted.</summary>
    public async Task SendFirstAsync(KvResult result, RangeReader reader)
    {
        var page = result.Page!;
        _end.Header = store.Header(result.Revision);
        _end.Count = page.Count;
        if (page.Rest is null || request.SortTarget != RangeRequest.Types.SortTarget.Key)
        {
            (var keys, _end.More) = await reader.SelectAsync(request, page);
            await SendAsync(keys);
            return;
        }

        _rest = page.Rest;
        _keysLeft = request.Limit > 0 ? Math.Min(request.Limit, page.Count) : page.Count;
        _end.More = _keysLeft < page.Count;
        _scope.BeginBacklog();
        store.StateMachine.Applied += LimitBacklog;
        await SendSliceAsync(page.Items);
    }

    /// <summary>Waits for room, and then reads and sends the next slice.</summary>
    public async Task SendNextAsync()
    {
        var limits = store.Settings.Limits;
        // A refusal would waste all earlier parts, so a slice waits even if its connection holds nothing.
        var leastBytes = Math.Min(MemoryAccount.SmallBytes, limits.MaxScanBytes);
        await call.ReserveAsync(new AnswerSize(leastBytes, limits.MaxScanBytes));
        var most = (int)Math.Min(_keysLeft, limits.MaxScanItems);
        var items = await store.ReadStateAsync(() => _rest!.Read(most, withValues: !request.KeysOnly), call)
            ?? throw _tooSlow ?? Failures.LeaderChanged();
        if (call.IsEnding)
            throw call.Cancelled;
        await SendSliceAsync(items);
    }

    public void Dispose()
    {
        EndView();
        _scope.Dispose();
    }

    private async Task SendSliceAsync(IReadOnlyList<KvItem> items)
    {
        _keysLeft -= items.Count;
        if (IsComplete)
            EndView();
        var slice = new RangeSelection(request, keepsMessages: true);
        slice.Add(items);
        if (call.Hold(slice.Bytes, isLong: false) is { } refusal)
            throw refusal;
        await SendAsync(slice.Finish().Keys);
        call.Reserved?.Dispose();
    }

    /// <summary>Sends keys in responses that are no longer than the longest request.</summary>
    private async Task SendAsync(IEnumerable<Protocol.KeyValue> keys)
    {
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

        if (IsComplete)
            part.MergeFrom(_end);
        if (IsComplete || part.Kvs.Count > 0)
            await call.WriteAsync(new RangeStreamResponse { RangeResponse = part });
    }

    /// <summary>
    /// The backlog also grows while the call waits for its client. Cancelling that wait would reset the stream, so the
    /// client learns the reason in place of the next slice.
    /// </summary>
    private void LimitBacklog(LogIndex index, KvCommand command, KvResult result)
    {
        if (_rest!.StateEnds.IsCancellationRequested || _scope.WhyTooSlow() is not { } problem)
            return;
        _tooSlow = EtcdException.Of(GrpcStatus.Unavailable, problem);
        EndView();
    }

    private void EndView()
    {
        store.StateMachine.Applied -= LimitBacklog;
        _rest?.Dispose();
    }
}
