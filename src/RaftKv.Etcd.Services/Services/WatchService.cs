using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>The service <c>Watch</c>. One stream carries many watches.</summary>
internal sealed class WatchService(Store store, CallAccess access, WatchCounts counts)
{
    private static readonly ByteString _zero = ByteString.CopyFrom(0);

    public IEnumerable<Method> Methods =>
    [
        Method.Stream("/etcdserverpb.Watch/Watch", "watch", WatchRequest.Parser, async call =>
        {
            await using var watches = new WatchSet(
                store, counts, create => Denial(call, create), range => access.MayStillRead(range, call));
            using var onChangedUsers = access.OnChange(watches.CheckPermissionsSoon);
            using var end = new WatchEnd(watches, call, store.Platform.Time, store.Replica.Raft.Options.Hiccup / 4);
            counts.Streams++;
            try
            {
                await call.RunDuplexAsync(() => ReceiveAsync(call, watches), () => SendAsync(call, watches, end));
            }
            finally
            {
                counts.Streams--;
            }
        }) with { SendsEvents = true, Needs = MemberNeed.Progress },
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
            if (request.CreateRequest is { StartRevision: > 0 and var start } && start <= store.Revision)
                call.IsResumed = true;
            await watches.AskAsync(request, call.Cancellation);
        }
    }

    private async Task SendAsync(Call call, WatchSet watches, WatchEnd end)
    {
        AnswerSize? wanted = null;
        while (await watches.WaitAsync(call.Cancellation))
        {
            if (wanted is { } size && !await call.TryReserveAsync(size))
                return;
            var (hasResponses, lacksMemory) = await store.ReadStateAsync(
                () => WriteNext(call, watches, ref wanted), call, store.Turns.Watches);
            if (hasResponses && !await call.TryFlushAsync())
                return;
            if (lacksMemory)
                await Task.Delay(store.Replica.Raft.Options.HeartbeatInterval, store.Platform.Time, call.Cancellation);
            if (watches.HasReportedLastProgress)
                end.Complete();
        }
    }

    /// <summary>Counts the responses in the step that makes them, before any other stream can take the room.</summary>
    private (bool HasResponses, bool LacksMemory) WriteNext(Call call, WatchSet watches, ref AnswerSize? wanted)
    {
        var batch = new EventBatch(call.Allowance, wanted?.Most ?? 0, store.Limits.SmallAnswerBytes);
        var responses = call.IsEnding ? [] : watches.Take(batch);
        call.Write(responses, batch.BytesWith(responses.Count), batch.IsOverdrawn);
        wanted = batch.Wanted;
        return (responses.Count > 0, batch.LacksMemory);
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
