using Google.Protobuf;
using RaftKv.CoreRigs;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>Calls of the etcd API that would need more memory than their member has.</summary>
public sealed class CallMemoryTests
{
    private const long Limit = 10_000_000;

    private static readonly ByteString _all = ByteString.CopyFrom(0);

    [Fact]
    public void Stalled_watchers_lose_their_streams_and_a_reading_one_gets_every_change() => Run(async (store, api) =>
    {
        var stalled = Enumerable.Range(0, 30).Select(_ => new LabCall(api, WatchAll(), login: null)).ToList();
        var reader = new LabCall(api, WatchAll(), login: null);
        await store.IdleAsync(1);
        stalled.ForEach(call => call.IsStalled = true);

        for (var round = 0; round < 30; round++)
        {
            await store.ExecuteAsync(KvCommands.Puts($"{round}/", 1, 100_000));
            await store.IdleAsync(1);
            Assert.InRange(api.Memory.BytesOf(MemoryUse.Events), 0, 2.5 * api.Memory.ShareOf(MemoryUse.Events));
        }

        Assert.Equal(30, reader.Responses.Cast<WatchResponse>().Sum(response => response.Events.Count));
        var ended = await Task.WhenAll(stalled.Select(call => call.End).Where(end => end.IsCompleted));
        Assert.InRange(ended.Count(failure => failure?.Status == GrpcStatus.Unavailable), 25, 30);
    });

    [Fact]
    public void Watches_beyond_their_share_are_refused_and_all_memory_comes_back() => Run(async (store, api) =>
    {
        var call = new LabCall(api, WatchAll(), login: null);
        for (var watches = 1; watches < 4_000; watches++)
            call.Send(WatchAll());
        await store.IdleAsync(1);

        var refused = call.Responses.Cast<WatchResponse>().Where(response => response.Canceled).ToList();
        Assert.InRange(refused.Count, 1, 2_000);
        Assert.Equal("etcdserver: too many requests", refused[0].CancelReason);
        call.Cancel();
        await call.End;
        Assert.Equal(0, api.Memory.BytesOf(MemoryUse.Watches));
    });

    [Fact]
    public void A_revision_that_does_not_fit_ends_its_watch_as_a_compaction_does() => Run(async (store, api) =>
    {
        await FillAsync(store);
        var call = new LabCall(api, WatchAll(), login: null);
        await store.IdleAsync(1);

        var deletion = await store.ExecuteAsync(KvRequest.DeleteRange(new KvScan()));
        await store.IdleAsync(1);

        var last = (WatchResponse)call.Responses[^1];
        Assert.Equal((true, deletion.Revision + 1), (last.Canceled, last.CompactRevision));
        Assert.Equal(0, api.Memory.BytesOf(MemoryUse.Answers));
        // A Clerk reads a revision in one reply.
        var watch = KvRequest.Watch(new KvScan(), deletion.Revision, TimeSpan.Zero);
        Assert.Equal(KvStatus.Rejected, (await store.Leader.ExecuteAsync(LabCluster.Command(watch))).Status);
    });

    [Fact]
    public void A_range_that_does_not_fit_is_refused_but_its_pages_are_served() => Run(async (store, api) =>
    {
        await FillAsync(store);

        var whole = await new LabCall(api, ReadAll(limit: 0), login: null).End;
        var page = await new LabCall(api, ReadAll(limit: 20), login: null).End;

        Assert.Contains("read the range in pages", whole?.Message);
        Assert.Null(page);
        Assert.Equal(0, api.Memory.BytesOf(MemoryUse.Answers));
    });

    [Fact]
    public void Clients_that_do_not_read_single_pages_cannot_fill_the_memory() => Run(async (store, api) =>
    {
        await FillAsync(store);

        var calls = Enumerable.Range(0, 50)
            .Select(_ => new LabCall(api, ReadAll(limit: 5), login: null) { IsStalled = true }.End).ToList();
        await store.IdleAsync(1);

        var ended = await Task.WhenAll(calls.Where(call => call.IsCompleted));
        Assert.InRange(ended.Count(failure => failure?.Message == "etcdserver: too many requests"), 35, 49);
    });

    private static WatchRequest WatchAll() => new()
    {
        CreateRequest = new() { Key = _all, RangeEnd = _all, PrevKv = true },
    };

    private static RangeRequest ReadAll(int limit) => new() { Key = _all, RangeEnd = _all, Limit = limit };

    private static async Task FillAsync(LabSession store)
    {
        for (var round = 0; round < 100; round++)
            await store.ExecuteAsync(KvCommands.Puts($"{round}/", 1, 100_000));
    }

    private static void Run(Func<LabSession, EtcdServices, Task> script) =>
        LabSession.Run([LabSession.WithMemory(Limit)], async store =>
        {
            var server = store.Leader;
            var platform = server.Node.Platform;
            using var api = new EtcdServices(
                server, store.Cluster.OptionsOf(1), platform, new EtcdLimits(), new QuickHasher(platform, () => 1));
            // The member must first learn that there are no users.
            await store.IdleAsync(2);
            await script(store, api);
        });
}
