using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>The service <c>Watch</c>. One stream carries many watches.</summary>
internal sealed class WatchService(Store store, CallAccess access, WatchCounts counts)
{
    private static readonly ByteString _zero = ByteString.CopyFrom(0);

    private readonly EventMemory _events = new(store);

    public IEnumerable<Method> Methods =>
    [
        Method.Stream("/etcdserverpb.Watch/Watch", "watch", WatchRequest.Parser, async call =>
        {
            await using var watches = new WatchSet(
                store, _events, counts, create => Denial(call, create), range => access.MayStillRead(range, call));
            using var onChangedUsers = access.OnChange(watches.CheckPermissionsSoon);
            counts.Streams++;
            try
            {
                await call.RunDuplexAsync(() => ReceiveAsync(call, watches), () => SendAsync(call, watches));
            }
            finally
            {
                counts.Streams--;
            }
        }),
    ];

    /// <summary>Reads the requests. Their end does not end the watches.</summary>
    private async Task ReceiveAsync(Call call, WatchSet watches)
    {
        while (await call.ReadAsync(WatchRequest.Parser) is { } request)
        {
            if (request.CreateRequest is { Key.IsEmpty: true } all)
                all.Key = _zero;
            if (request.CreateRequest is { StartRevision: 0 })
                await store.CatchUpAsync();
            await watches.AskAsync(request, call.Cancellation);
        }
    }

    private async Task SendAsync(Call call, WatchSet watches)
    {
        while (true)
        {
            await watches.WaitAsync(call.Cancellation);
            await _events.WaitForRoomAsync(call.Cancellation);
            var sending = await store.ReadStateAsync(
                () => SendNextAsync(call, watches), call.Cancellation, store.Server.Turns.Watches);
            await sending;
        }
    }

    /// <summary>Counts the responses in the step that makes them, before any other stream can take the room.</summary>
    private Task SendNextAsync(Call call, WatchSet watches)
    {
        if (call.IsEnding)
            return Task.CompletedTask;
        var responses = watches.Take();
        responses.ForEach(call.Write);
        return responses.Count > 0 ? _events.FlushAsync(call, watches.TakenBytes) : Task.CompletedTask;
    }

    private static string? Denial(Call call, WatchCreateRequest request)
    {
        if (request.StartRevision < 0)
            return $"etcdserver: {Failures.Compacted}";
        try
        {
            var range = RangeConversion.ToScan(request.Key, request.RangeEnd);
            call.Access?.Require(KvRequest.Watch(range, request.StartRevision, TimeSpan.Zero));
            return null;
        }
        catch (EtcdException denied)
        {
            return WatchSet.ReasonOf(denied);
        }
    }
}
