using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using Xunit;
using static RaftKv.Rigs.EtcdCalls;
using StatusRequest = RaftKv.Etcd.Protocol.StatusRequest;

namespace RaftKv.Scenarios.Server.Condition;

/// <summary>Tests the answers that clients get from a member that is not current.</summary>
public sealed class MovedClientTests
{
    /// <summary>etcd's Go client repeats a write only after exactly this text.</summary>
    private const string Elsewhere = "there is no connection available";

    private static RangeRequest Get => new() { Key = Bytes("k") };

    [Fact]
    public void A_watch_ends_within_six_timeouts_and_a_quiet_one_learns_its_revision() => SickLab.Run(async lab =>
    {
        var quiet = await lab.OpenAsync(lab.Sick, Watch("quiet"));
        var busy = await lab.OpenAsync(lab.Sick, Watch("k"));
        var revision = await lab.PutAsync("k");
        Assert.Null(await lab.ErrorOfAsync(lab.Leader, new CompactionRequest { Revision = revision }));
        await lab.SleepAsync(1);

        lab.Hold(lab.Sick);
        await lab.PutAsync("k");
        await lab.UntilAsync(() => quiet.End.IsCompleted && busy.End.IsCompleted, 6);

        var failure = (await quiet.End)!;
        Assert.Equal((GrpcStatus.Unavailable, Elsewhere), (failure.Status, failure.Message));
        var progress = (WatchResponse)quiet.Responses[^1];
        Assert.Equal((false, 0, revision), (progress.Created, progress.Events.Count, progress.Header.Revision));
        // After a report of its event's own revision, an older Go client would get that event again.
        Assert.Single(((WatchResponse)busy.Responses[^1]).Events);
    });

    [Fact]
    public void A_member_that_is_behind_sends_calls_about_members_and_users_elsewhere() => SickLab.Run(async lab =>
    {
        await lab.FallBehindAsync();

        Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, new MemberListRequest { Linearizable = true }));
        Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, new MemberRemoveRequest { ID = 1 }));
        Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, new AuthUserListRequest()));
        Assert.Null(await lab.ErrorOfAsync(lab.Sick, new MemberListRequest()));
    });

    [Fact]
    public void A_member_that_is_behind_refuses_only_what_needs_its_state() => SickLab.Run(async lab =>
    {
        await lab.FallBehindAsync();

        Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, Get));
        Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, Watch("k")));
        Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, Transaction(new() { RequestRange = Get })));
        Assert.Null(await lab.ErrorOfAsync(lab.Sick, new RangeRequest(Get) { Serializable = true }));
        Assert.Null(await lab.ErrorOfAsync(lab.Sick, KeyRequests.Put("k", "v")));
        Assert.Null(await lab.ErrorOfAsync(lab.Sick, new LeaseGrantRequest { TTL = 60 }));
        Assert.Null(await lab.ErrorOfAsync(lab.Sick, new StatusRequest()));
        Assert.Null(await lab.ErrorOfAsync(lab.Sick, new MemberListRequest()));
        Assert.Null(await lab.ErrorOfAsync(lab.Sick, new CompactionRequest { Revision = 2 }));
    });

    [Fact]
    public void A_read_that_waits_moves_when_its_member_falls_behind() => SickLab.Run(async lab =>
    {
        lab.Hold(lab.Sick);
        await lab.PutAsync("k");

        var read = await lab.OpenAsync(lab.Sick, Get);
        await lab.UntilAsync(() => read.End.IsCompleted, 4.5);

        Assert.Equal(Elsewhere, (await read.End)?.Message);
    });

    [Fact]
    public void A_member_serves_again_as_soon_as_it_has_caught_up() => SickLab.Run(async lab =>
    {
        await lab.FallBehindAsync(seconds: 8);

        await lab.UntilAsync(() => lab.Sick.Replica.Applied == lab.Leader.Replica.Applied, 8);

        Assert.Null(await lab.ErrorOfAsync(lab.Sick, Get));
    });

    [Fact]
    public void Only_a_write_that_has_not_begun_is_sent_elsewhere() => SickLab.Run(async lab =>
    {
        Assert.Null(await lab.ErrorOfAsync(lab.Sick, new LeaseGrantRequest { ID = 7, TTL = 600 }));
        await lab.SleepAsync(1);
        lab.Mute(lab.Sick);

        var inDoubt = await lab.ErrorOfAsync(lab.Sick, KeyRequests.Put("k", "v"));
        var refused = await lab.ErrorOfAsync(lab.Sick, KeyRequests.Put("k", "v"));

        Assert.Equal("etcdserver: request timed out", inDoubt);
        Assert.Equal(Elsewhere, refused);
        Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, new LeaseKeepAliveRequest { ID = 7 }));
        var stale = new RangeRequest(Get) { Serializable = true };
        Assert.Null(await lab.ErrorOfAsync(lab.Sick, Transaction(new() { RequestRange = stale })));
    });

    [Fact]
    public void A_member_that_has_lost_its_files_sends_its_clients_away_at_once() => SickLab.Run(async lab =>
    {
        var watch = await lab.OpenAsync(lab.Sick, Watch("k"));

        lab.Cluster.HostOf(lab.Sick).Post(((IReplica)lab.Sick.Replica).Withdraw);
        await lab.UntilAsync(() => watch.End.IsCompleted, 0.5);

        Assert.Equal(Elsewhere, (await watch.End)?.Message);
        Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, KeyRequests.Put("k", "v")));
    });

    [Fact]
    public void A_member_whose_replay_lasts_sends_its_clients_away_quickly() => SickLab.Run(async lab =>
    {
        await lab.RestartSlowlyAsync();
        Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, Get));
        await lab.SleepAsync(0.5);
        var began = lab.World.Now;

        Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, KeyRequests.Put("k", "v")));
        Assert.Equal(Elsewhere, await lab.ErrorOfAsync(lab.Sick, new LeaseKeepAliveRequest { ID = 7 }));
        Assert.InRange((lab.World.Now - began).TotalSeconds, 0.6, 0.7);
        Assert.Null(await lab.ErrorOfAsync(lab.Sick, new StatusRequest()));
    });

    [Fact]
    public void A_call_of_Lock_keeps_its_place_and_waits_at_the_leader() => SickLab.Run(async lab =>
    {
        await lab.PutAsync("job/holder");
        var waiter = await lab.OpenAsync(lab.Sick, new LockRequest { Name = Bytes("job") });
        await lab.SleepAsync(1);
        await lab.FallBehindAsync();
        await lab.SleepAsync(10);
        Assert.False(waiter.End.IsCompleted);

        Assert.Null(await lab.ErrorOfAsync(lab.Leader, new DeleteRangeRequest { Key = Bytes("job/holder") }));
        await lab.UntilAsync(() => waiter.End.IsCompleted, 2);

        Assert.Null(await waiter.End);
        Assert.IsType<LockResponse>(Assert.Single(waiter.Responses));
    });

    [Fact]
    public void A_quiet_watch_of_a_Clerk_moves_and_survives_a_compaction() => SickLab.Run(async lab =>
    {
        var host = lab.World.AddNode("watcher", _ => { });
        var addresses = new[] { lab.Sick, lab.Healthy, lab.Leader }.Select(server => server.Node.Options.Address);
        var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [.. addresses] };
        var from = await lab.PutAsync("other");
        Task<KvEvents>? watch = null;
        host.Start();
        host.Post(() => watch = WatchAsync());
        await lab.PutAsync("other");
        var compaction = new CompactionRequest { Revision = await lab.PutAsync("other") };
        await lab.SleepAsync(1);
        Assert.Equal(1, lab.Sick.Watches.Count);
        Assert.Null(await lab.ErrorOfAsync(lab.Leader, compaction));

        lab.Hold(lab.Sick);
        var revision = await lab.PutAsync("k");
        await lab.UntilAsync(() => watch!.IsCompleted, 6);

        Assert.Equal(revision, Assert.Single((await watch!).Changes).Item.ModRevision);

        async Task<KvEvents> WatchAsync()
        {
            await using var clerk = new Clerk(host.Platform!, options);
            return await clerk.ReadEventsAsync(KvScan.Of("k"), from, TimeSpan.FromMinutes(1));
        }
    });

    /// <summary>A server looks for expired polls three times in an election timeout, so each delay occurs.</summary>
    [Fact]
    public void The_first_poll_of_a_Clerk_waits_for_a_server_that_ends_it_late() => SickLab.Run(async lab =>
    {
        var host = lab.World.AddNode("watcher", _ => { });
        var options = new ClerkOptions
        {
            ClusterId = SimCluster.ClusterId,
            Endpoints = [lab.Sick.Node.Options.Address, lab.Healthy.Node.Options.Address],
        };
        var from = await lab.PutAsync("other");
        var polls = new List<Task<KvEvents>>();
        host.Start();
        for (var clerk = 0; clerk < 8; clerk++)
        {
            host.Post(() => polls.Add(PollAsync()));
            await lab.SleepAsync(0.05);
        }

        await lab.PutAsync("other");
        var compaction = new CompactionRequest { Revision = await lab.PutAsync("other") };
        Assert.Null(await lab.ErrorOfAsync(lab.Leader, compaction));
        await lab.UntilAsync(() => polls.TrueForAll(poll => poll.IsCompleted), 7);

        Assert.All(await Task.WhenAll(polls), events => Assert.Equal(compaction.Revision, events.Revision));

        async Task<KvEvents> PollAsync()
        {
            await using var clerk = new Clerk(host.Platform!, options);
            return await clerk.ReadEventsAsync(KvScan.Of("k"), from, TimeSpan.FromSeconds(5));
        }
    });

    /// <summary>The watch has read one change, and pauses within the long revision after it.</summary>
    [Fact]
    public void A_watch_that_is_sent_elsewhere_skips_no_change_that_it_has_read() => SickLab.Run(async lab =>
    {
        for (var key = 0; key < 2_000; key++)
            await lab.PutAsync($"k{key}");
        var from = await lab.PutAsync("k");
        var deletion = new DeleteRangeRequest { Key = Bytes("k"), RangeEnd = Bytes("l") };
        Assert.Null(await lab.ErrorOfAsync(lab.Leader, deletion));
        await lab.SleepAsync(1);
        var postTurn = lab.Sick.Turns.Watches.PostTurn;
        lab.Sick.Turns.Watches.PostTurn = turn => lab.World.After(TimeSpan.FromSeconds(8), () => postTurn(turn));
        var watch = KvRequest.Watch(new KvScan(), from, TimeSpan.FromMinutes(1));

        var reply = LabCluster.OnAsync(
            lab.Sick, () => lab.Sick.ExecuteAsync(new(watch, default, new(1), new(1))).AsTask());
        lab.Hold(lab.Sick);
        await lab.PutAsync("other");

        Assert.Equal((KvStatus.NotLeader, from - 1), ((await reply).Status, (await reply).Result.Revision));
    });

    [Fact]
    public void Members_that_are_equally_slow_keep_their_clients() => SickLab.Run(async lab =>
    {
        var watch = await lab.OpenAsync(lab.Sick, Watch("k"));
        await lab.PutAsync("opens the session");
        await lab.SleepAsync(1);
        lab.Cluster.Servers.ForEach(server => lab.Hold(server, seconds: 8));
        await lab.OpenAsync(lab.Leader, KeyRequests.Put("k", "v"));
        var reads = new List<Task<string?>>();

        // Each read waits for less than the five seconds after which any member gives it up.
        await lab.SleepAsync(3.5);
        for (var second = 0; second < 5; second++)
        {
            reads.AddRange(lab.Cluster.Servers.Select(server => lab.ErrorOfAsync(server, Get)));
            await lab.SleepAsync(1);
        }

        Assert.All(await Task.WhenAll(reads), Assert.Null);
        Assert.False(watch.End.IsCompleted);
        Assert.Single(((WatchResponse)watch.Responses[^1]).Events);
    });

    [Theory]
    [InlineData(8, 100_000)]
    [InlineData(100, 10_000)]
    [InlineData(2, 500_000)]
    public void Members_whose_links_are_equally_full_keep_their_clients(int writers, int bytes) =>
        SickLab.Run(async lab =>
        {
            LabCall[] watches =
                [await lab.OpenAsync(lab.Sick, Watch("k")), await lab.OpenAsync(lab.Healthy, Watch("k"))];
            lab.NarrowLinksOf(lab.Cluster.Servers);

            var errors = await ReadBesideWritersAsync(lab, writers, bytes);

            Assert.DoesNotContain(Elsewhere, errors);
            Assert.DoesNotContain(watches, watch => watch.End.IsCompleted);
        });

    [Fact]
    public void A_member_whose_link_alone_is_full_sends_only_its_reads_away() => SickLab.Run(async lab =>
    {
        var watch = await lab.OpenAsync(lab.Sick, Watch("k"));
        lab.NarrowLinksOf(lab.Sick);

        var errors = await ReadBesideWritersAsync(lab, writers: 1, bytes: 100_000);

        Assert.Equal(Elsewhere, errors[^1]);
        Assert.False(watch.End.IsCompleted);
        Assert.True(((WatchResponse)Assert.Single(watch.Responses)).Created);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_watch_stays_while_no_member_can_have_a_leader(bool refusesConnections) => SickLab.Run(async lab =>
    {
        var watch = await lab.OpenAsync(lab.Sick, Watch("k"));
        var leader = lab.Cluster.HostOf(lab.Leader);
        var healthy = lab.Cluster.HostOf(lab.Healthy);

        if (refusesConnections)
        {
            healthy.Crash(isPowerLoss: false);
            healthy.Start();
        }
        else
        {
            // The other follower asks for a vote that this one cannot store.
            lab.HangDisk(lab.Sick);
        }

        leader.Pause();
        await lab.SleepAsync(20);

        Assert.Equal(NodeId.None, lab.Sick.Replica.Raft.Leader);
        Assert.False(watch.End.IsCompleted);
    });

    [Fact]
    public void A_leader_refuses_nothing() => SickLab.Run(async lab =>
    {
        var leader = lab.Leader;
        var watch = await lab.OpenAsync(leader, Watch("k"));
        lab.Cluster.Servers.ForEach(server => lab.Hold(server));
        lab.KeepBusy();

        await lab.SleepAsync(10);

        Assert.Equal(MemberCondition.Current, SickLab.ConditionOf(leader).Condition);
        Assert.Equal("etcdserver: request timed out", await lab.ErrorOfAsync(leader, Get));
        Assert.False(watch.End.IsCompleted);
    });

    /// <summary>Writes at the leader for twenty seconds, and returns the errors of the reads at a follower.</summary>
    private static async Task<List<string?>> ReadBesideWritersAsync(SickLab lab, int writers, int bytes)
    {
        var end = lab.World.Now + TimeSpan.FromSeconds(20);
        var put = KeyRequests.Put("long", new string('v', bytes));
        var writes = Task.WhenAll(Enumerable.Range(0, writers).Select(_ => RepeatAsync(lab.Leader, put)));
        var errors = await RepeatAsync(lab.Sick, Get);
        await writes;
        return errors;

        async Task<List<string?>> RepeatAsync(KvServer member, Google.Protobuf.IMessage request)
        {
            var outcomes = new List<string?>();
            while (lab.World.Now < end)
            {
                outcomes.Add(await lab.ErrorOfAsync(member, request));
                await lab.SleepAsync(0.3);
            }

            return outcomes;
        }
    }

    private static WatchRequest Watch(string key) => new() { CreateRequest = new() { Key = Bytes(key) } };

    private static TxnRequest Transaction(RequestOp only) => new() { Success = { only } };
}
