using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Rigs.EtcdNode;

namespace RaftKv.SystemTests.Etcd;

/// <summary>What clients see when their member loses its leader, and when members come and go.</summary>
public sealed class MemberTests
{
    private const string NoLeader = "14 etcdserver: no leader";
    private static readonly (string, string) _requiresLeader = ("hasleader", "true");

    [Fact]
    public async Task Without_a_leader_calls_that_require_one_end_and_the_others_outlast_a_compaction()
    {
        await using var cluster = await EtcdCluster.StartAsync();
        var client = cluster[1];
        await using var idle = await cluster.WatchAsync(1, "idle");
        await using var strict = await cluster.WatchAsync(1, "idle", _requiresLeader);
        var held = await LockAsync(client);
        var waiting = LockAsync(client);
        var line = new RangeRequest { Key = Bytes("lock/"), RangeEnd = EndOf("lock/") };
        await Eventually.HoldsAsync("the second client waits", async () => (await RangeAsync(line)).Count == 2);
        await cluster.PutAsync(1, "other");
        var compaction = new CompactionRequest { Revision = await cluster.PutAsync(1, "other") };
        await client.CallAsync("/etcdserverpb.KV/Compact", compaction, CompactionResponse.Parser);

        await cluster.StopAsync(2);
        await cluster.StopAsync(3);
        // The watch could not resume without this report, because its revision is compacted.
        Assert.Empty((await strict.ReadAsync().WaitAsync(TimeSpan.FromSeconds(20)))!.Events);
        Assert.Equal(NoLeader, await FailureAsync(strict.ReadAsync().WaitAsync(TimeSpan.FromSeconds(20))));
        // The server reuses the buffers of the stream for these calls.
        line.Serializable = true;
        for (var i = 0; i < 5; i++)
        {
            Assert.Equal(2, (await RangeAsync(line)).Count);
            Assert.Equal(NoLeader, await FailureAsync(RangeAsync(line, _requiresLeader)));
        }

        cluster.Start(2);
        await cluster.PutAsync(1, "idle");
        Assert.NotEmpty((await idle.ReadAsync())!.Events);
        Assert.False(waiting.IsCompleted);
        await client.CallAsync("/v3lockpb.Lock/Unlock", new UnlockRequest { Key = held.Key }, UnlockResponse.Parser);
        Assert.NotEqual(held.Key, (await waiting).Key);

        Task<RangeResponse> RangeAsync(RangeRequest request, params (string, string)[] headers) =>
            client.CallAsync("/etcdserverpb.KV/Range", request, RangeResponse.Parser, headers);
    }

    [Fact]
    public async Task A_member_is_added_before_it_starts_and_sends_its_clients_away_when_it_is_removed()
    {
        await using var cluster = await EtcdCluster.StartStableAsync();
        var request = new MemberAddRequest { PeerURLs = { $"http://{cluster.Address(4)}" }, IsLearner = true };
        var added = (await ChangeAsync("Add", request, MemberAddResponse.Parser)).Member;
        Assert.Equal(
            "9 etcdserver: Peer URLs already exists",
            await FailureAsync(ChangeAsync("Add", request, MemberAddResponse.Parser)));
        Assert.Equal(
            "9 etcdserver: can only promote a learner member which is in sync with leader",
            await RefusedPromotionAsync());
        cluster.Start(4);
        await cluster.PutAsync(4, "joined");
        await ChangeAsync("Promote", new MemberPromoteRequest { ID = added.ID }, MemberPromoteResponse.Parser);

        await using var watch = await cluster.WatchAsync(4, "key");
        await LockAsync(cluster[1]);
        var waiting = LockAsync(cluster[4]);
        await ChangeAsync("Remove", new MemberRemoveRequest { ID = added.ID }, MemberRemoveResponse.Parser);
        Assert.Equal(
            "14 etcdserver: server stopped", await FailureAsync(watch.ReadAsync().WaitAsync(TimeSpan.FromSeconds(20))));
        Assert.StartsWith("14 ", await FailureAsync(waiting), StringComparison.Ordinal);

        // At first the leader waits for the learner, which may take longer than a call.
        async Task<string> RefusedPromotionAsync()
        {
            var (promotion, failure) = (new MemberPromoteRequest { ID = added.ID }, "");
            await Eventually.HoldsAsync("the leader gives up on the learner", async () =>
            {
                failure = await FailureAsync(ChangeAsync("Promote", promotion, MemberPromoteResponse.Parser));
                return !failure.StartsWith("14 ", StringComparison.Ordinal);
            });
            return failure;
        }

        Task<T> ChangeAsync<T>(string method, IMessage change, MessageParser<T> parser)
            where T : class, IMessage<T> =>
            cluster[1].CallAsync($"/etcdserverpb.Cluster/Member{method}", change, parser);
    }

    [Fact]
    public async Task A_peer_URL_that_nobody_can_dial_is_refused()
    {
        var node = new EtcdNode();
        await node.InitializeAsync();
        try
        {
            var self = (await node.RangeAsync(new RangeRequest { Key = Bytes("key") })).Header.MemberId;
            foreach (var url in (string[])["http://localhost", "http://localhost:99999", "http://me@localhost:1"])
            {
                foreach (var change in (string[])["add", "update"])
                {
                    var (status, answer) = await node.PostAsync(
                        $"v3/cluster/member/{change}", $$"""{"ID":"{{self}}","peerURLs":["{{url}}"]}""");
                    Assert.Equal(400, status);
                    Assert.Contains("etcdserver: given member URLs are invalid", answer, StringComparison.Ordinal);
                }
            }
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    private static Task<LockResponse> LockAsync(GrpcClient client) =>
        client.CallAsync("/v3lockpb.Lock/Lock", new LockRequest { Name = Bytes("lock") }, LockResponse.Parser);

    private static async Task<string> FailureAsync(Task call) =>
        (await Assert.ThrowsAsync<GrpcFailure>(() => call)).Message;
}
