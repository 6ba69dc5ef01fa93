using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Rigs.EtcdCalls;

namespace RaftKv.Scenarios.Server.Condition;

/// <summary>Tests when a member ends a stream of watches, and what that gets last.</summary>
public sealed class WatchEndTests
{
    [Theory]
    [InlineData(false, false, false)]
    [InlineData(true, false, true)]
    [InlineData(false, true, true)]
    public void A_stop_reports_progress_only_to_a_watch_that_needs_or_wants_it(
        bool compacts, bool asks, bool getsProgress) => SickLab.Run(async lab =>
    {
        var watch = await lab.OpenAsync(lab.Sick, Watch(new() { ProgressNotify = asks }));
        var revision = await MoveOnAsync(lab, compacts);

        lab.Cluster.HostOf(lab.Sick).Post(lab.Cluster.EtcdOf(lab.Sick).Stop);
        await lab.UntilAsync(() => watch.End.IsCompleted, 0.01);

        Assert.Equal("etcdserver: server stopped", (await watch.End)?.Message);
        Assert.Equal(getsProgress ? [(revision, 0, !asks)] : [], AfterCreation(watch));
    });

    [Fact]
    public void A_watch_that_can_resume_at_the_compacted_revision_gets_no_progress() => SickLab.Run(async lab =>
    {
        var from = await lab.PutAsync("other") + 1;
        var watch = await lab.OpenAsync(lab.Sick, Watch(new() { StartRevision = from }));
        await MoveOnAsync(lab, compacts: false);
        Assert.Null(await lab.ErrorOfAsync(lab.Leader, new CompactionRequest { Revision = from }));
        await lab.SleepAsync(1);

        lab.Cluster.HostOf(lab.Sick).Post(lab.Cluster.EtcdOf(lab.Sick).Stop);

        await watch.End;
        Assert.Empty(AfterCreation(watch));
    });

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(true, false, true)]
    [InlineData(false, true, true)]
    public void A_member_that_is_behind_allows_for_a_compaction_that_it_has_missed(
        bool wasCompacted, bool isLikeWaiter, bool getsProgress) => SickLab.Run(async lab =>
    {
        var from = await MoveOnAsync(lab, wasCompacted) + 1;
        await lab.PutAsync("other");
        var watch = await lab.OpenAsync(lab.Sick, Watch(new() { StartRevision = isLikeWaiter ? from : 0 }));
        var revision = await MoveOnAsync(lab, compacts: false);

        await lab.FallBehindAsync();

        Assert.Equal(GrpcStatus.Unavailable, (await watch.End)?.Status);
        Assert.Equal(getsProgress ? [(revision, 0, true)] : [], AfterCreation(watch));
    });

    [Fact]
    public void A_client_without_trust_gets_its_last_progress_and_no_event() => SickLab.Run(async lab =>
    {
        var watch = await lab.OpenAsync(lab.Sick, Watch(new()));
        var revision = await MoveOnAsync(lab, compacts: true);
        watch.IsStalled = true;

        lab.Cluster.HostOf(lab.Sick).Post(() => watch.SendAway(EtcdException.Distrusted()));
        await lab.PutAsync("k");
        await lab.SleepAsync(0.3);
        lab.Cluster.HostOf(lab.Sick).Post(watch.Resume);

        Assert.True((await watch.End)?.IsDistrust);
        Assert.Equal([(revision, 0, true)], AfterCreation(watch));
    });

    [Fact]
    public void A_waiter_whose_certificate_ends_keeps_its_place() => SickLab.Run(async lab =>
    {
        await lab.PutAsync("job/holder");
        Assert.Null(await lab.ErrorOfAsync(lab.Leader, new LeaseGrantRequest { ID = 7, TTL = 60 }));
        var waiter = await lab.OpenAsync(lab.Sick, new LockRequest { Name = Bytes("job"), Lease = 7 });
        await lab.SleepAsync(1);

        lab.Cluster.HostOf(lab.Sick).Post(() => waiter.SendAway(EtcdException.Distrusted()));

        Assert.True((await waiter.End)?.IsDistrust);
        var queue = await lab.OpenAsync(lab.Leader, new RangeRequest { Key = Bytes("job/"), RangeEnd = Bytes("job0") });
        Assert.Null(await queue.End);
        Assert.Equal(2, queue.Responses.OfType<RangeResponse>().Single().Count);
    });

    [Fact]
    public void A_lag_that_grows_for_thirty_timeouts_ends_the_watches_but_no_call_of_Lock() => SickLab.Run(async lab =>
    {
        await lab.PutAsync("job/holder");
        var waiter = await lab.OpenAsync(lab.Sick, new LockRequest { Name = Bytes("job") });
        var watch = await lab.OpenAsync(lab.Sick, Watch(new()));
        await lab.SleepAsync(1);
        lab.SlowDown(lab.Sick, TimeSpan.FromSeconds(1));
        var began = lab.World.Now;

        for (var put = 0; put < 200 && !watch.End.IsCompleted; put++)
            await Task.WhenAll(lab.PutAsync("other"), lab.SleepAsync(0.2));

        Assert.InRange((lab.World.Now - began).TotalSeconds, 30, 35);
        Assert.Equal(GrpcStatus.Unavailable, (await watch.End)?.Status);
        Assert.False(waiter.End.IsCompleted);

        // The leader records the time of the waiter's lease, so only a quicker member gains on it.
        lab.SlowDown(lab.Sick, TimeSpan.FromSeconds(0.25));
        await lab.UntilAsync(() => lab.Sick.Replica.Condition.KeepsWatches, 30);
        Assert.False(lab.Sick.Replica.Condition.IsCurrent);
    });

    [Fact]
    public void A_lag_that_shrinks_ends_no_watch_however_long_it_lasts() => SickLab.Run(async lab =>
    {
        var watch = await lab.OpenAsync(lab.Sick, Watch(new()));
        lab.SlowDown(lab.Sick, TimeSpan.FromSeconds(1));

        for (var put = 0; put < 60; put++)
            await lab.PutAsync("other");
        await lab.PutAsync("k");
        await lab.UntilAsync(() => watch.Responses.Count > 1 || watch.End.IsCompleted, 70);

        Assert.False(watch.End.IsCompleted);
    });

    private static async Task<long> MoveOnAsync(SickLab lab, bool compacts)
    {
        await lab.PutAsync("other");
        var revision = await lab.PutAsync("other");
        if (compacts)
            Assert.Null(await lab.ErrorOfAsync(lab.Leader, new CompactionRequest { Revision = revision }));
        await lab.SleepAsync(1);
        return revision;
    }

    private static (long Revision, int Events, bool IsUnasked)[] AfterCreation(LabCall watch) =>
    [
        .. watch.Responses.Skip(1).Cast<WatchResponse>()
            .Select(response => (response.Header.Revision, response.Events.Count, response.IsUnasked)),
    ];

    private static WatchRequest Watch(WatchCreateRequest create) =>
        new() { CreateRequest = new(create) { Key = Bytes("k") } };
}
