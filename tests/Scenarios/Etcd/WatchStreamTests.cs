using FsCheck;
using FsCheck.Xunit;
using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using RaftKv.Sim.Checks.Etcd;
using Xunit;
using static RaftKv.Rigs.EtcdCalls;

namespace RaftKv.Scenarios.Etcd;

/// <summary>What a client of a watch cannot demand under faults: when it gets progress, and in which parts.</summary>
public sealed class WatchStreamTests
{
    private const long AllWatches = -1;

    private static readonly EtcdLimits _limits = new() { MaxRequestBytes = 400 };

    [Property(MaxTest = 30, EndSize = 10)]
    public void Fragments_and_parts_of_a_range_are_as_full_as_fits(NonEmptyArray<byte> sizes) => Run(async (rig, api) =>
    {
        foreach (var (key, bytes) in sizes.Get.Index())
            await api.PutAsync($"w{key}", bytes);
        var range = new RangeRequest { Key = Bytes("w"), RangeEnd = Bytes("x") };
        var watch = Create("w");
        watch.CreateRequest.MergeFrom(new WatchCreateRequest { RangeEnd = Bytes("x"), PrevKv = true, Fragment = true });
        var stream = new LabCall(api, watch, login: null);
        var read = new LabCall(api, range, login: null, path: MethodPaths.RangeStream);
        await TakeAsync(rig, stream);

        await api.AskAsync<DeleteRangeResponse>(new DeleteRangeRequest { Key = range.Key, RangeEnd = range.RangeEnd });

        AssertFull([.. read.Responses.Cast<RangeStreamResponse>().Select(part => part.RangeResponse.Kvs)]);
        AssertFull([.. (await TakeAsync(rig, stream)).Select(fragment => fragment.Events)]);

        void AssertFull(IEnumerable<IMessage>[] parts)
        {
            const int RoomForHeader = 60;
            Assert.Equal(sizes.Get.Length, parts.Sum(part => part.Count()));
            var bytes = parts.Select(part => part.Sum(item => item.CalculateSize())).ToList();
            Assert.InRange(bytes.Max(), 1, _limits.MaxRequestBytes);
            foreach (var (used, next) in bytes.Zip(parts.Skip(1)))
                Assert.True(used + next.First().CalculateSize() + RoomForHeader > _limits.MaxRequestBytes);
        }
    });

    [Fact]
    public void A_watch_that_asks_gets_progress_after_each_interval_without_an_event() => Run(async (rig, api) =>
    {
        var stream = new LabCall(api, Create("0", wantsProgress: true), login: null);
        stream.Send(Create("1", wantsProgress: true));
        stream.Send(Create("2"));
        await TakeAsync(rig, stream);

        for (var written = 0L; written <= 2; written++)
        {
            var revision = await api.PutAsync($"{written}");
            stream.Send(new WatchRequest { ProgressRequest = new() });
            AssertResponses([written, AllWatches], revision, await TakeAsync(rig, stream));

            await rig.SleepAsync(_limits.ProgressInterval);
            AssertResponses(new long[] { 0, 1 }.Except([written]), revision, await TakeAsync(rig, stream));
        }
    });

    [Fact]
    public void A_cancelled_watch_gets_one_answer_and_its_id_is_not_used_again() => Run(async (rig, api) =>
    {
        var stream = new LabCall(api, Create("k"), login: null);
        var cancel = new WatchRequest { CancelRequest = new() { WatchId = 0 } };

        stream.Send(cancel);
        stream.Send(cancel);
        stream.Send(Create("k"));

        var answers = (await TakeAsync(rig, stream)).Select(response => (response.WatchId, response.Canceled));
        Assert.Equal([(0, false), (0, true), (1, false)], answers);
        AssertResponses([1], await api.PutAsync("k"), await TakeAsync(rig, stream));
    });

    [Fact]
    public void A_member_counts_its_streams_and_watches() => Run(async (rig, api) =>
    {
        var stream = new LabCall(api, Create("a"), login: null);
        stream.Send(Create("b"));
        await rig.SleepAsync(Rig.Moment);
        Assert.Equal((1, 2), (api.Watches.Streams, api.Watches.Watches));

        stream.Cancel();
        await stream.End;

        Assert.Equal((0, 0), (api.Watches.Streams, api.Watches.Watches));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_client_that_does_not_read_loses_its_stream_if_memory_is_short(bool isFull) => Run(async (rig, api) =>
    {
        var stalled = new LabCall(api, Create("a"), login: null);
        var reader = new LabCall(api, Create("b"), login: null);
        await TakeAsync(rig, reader);
        stalled.IsStalled = true;
        var ballast = isFull ? api.Memory.ShareOf(MemoryUse.Events) - 5_000 : 0;
        api.Memory.Add(MemoryUse.Events, ballast);
        await api.PutAsync("a", 5_000);
        await rig.SleepAsync(Rig.Moment);
        Assert.InRange(api.Memory.BytesOf(MemoryUse.Events) - ballast, 5_000, 12_000);

        await api.PutAsync("b", 5_000);
        await rig.SleepAsync(LabCluster.ElectionTimeout);

        Assert.Single(reader.Responses);
        Assert.Equal(isFull, stalled.End.IsCompleted);
        stalled.Cancel();
        await stalled.End;
        Assert.Equal(ballast, api.Memory.BytesOf(MemoryUse.Events));
    });

    private static WatchRequest Create(string key, bool wantsProgress = false) =>
        new() { CreateRequest = new() { Key = Bytes(key), ProgressNotify = wantsProgress } };

    private static void AssertResponses(IEnumerable<long> watches, long revision, List<WatchResponse> responses)
    {
        Assert.Equal(watches, responses.Select(response => response.WatchId));
        Assert.All(responses, response => Assert.Equal(revision, response.Header.Revision));
    }

    /// <summary>Takes the responses that have arrived a moment from now.</summary>
    private static async Task<List<WatchResponse>> TakeAsync(Rig rig, LabCall stream)
    {
        await rig.SleepAsync(Rig.Moment);
        var responses = stream.Responses.Cast<WatchResponse>().ToList();
        stream.Responses.Clear();
        return responses;
    }

    private static void Run(Func<Rig, EtcdServices, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1)
        {
            Etcd = _limits,
            Configure = options => options with { KeyValue = new() { Memory = new MemoryAccount(1 << 20) } },
        };
        await cluster.StartAsync();
        await test(rig, cluster.EtcdOf(cluster.Leader));
    });
}
