using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Scenarios.Replicas;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>Reads and read barriers wait for a leader, but not for ever.</summary>
public sealed class LocalReadTests
{
    private readonly QuietCluster _cluster = new(nodes: 3, hasEtcd: true);
    private readonly int _follower;

    public LocalReadTests() => _follower = _cluster.Follower;

    public static TheoryData<string> Methods => ["KV/Range", "Cluster/MemberList"];

    [Theory]
    [MemberData(nameof(Methods))]
    public void A_read_outlasts_an_election(string method)
    {
        _cluster.World.Nodes[_cluster.Leader].Pause();

        Assert.Null(Ask(Request(method), method));
    }

    [Theory]
    [MemberData(nameof(Methods))]
    public void A_read_without_a_majority_fails_at_its_time_out(string method)
    {
        PauseOthers();
        var began = _cluster.World.Now;

        var failure = Ask(Request(method), method);

        Assert.Equal("etcdserver: no leader", failure?.Message);
        Assert.InRange((_cluster.World.Now - began).TotalSeconds, 4.99, 5.01);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(2_000)]
    public void A_read_ends_when_its_client_leaves(int afterMs)
    {
        PauseOthers();
        var call = Request("KV/Range");
        var wait = TimeSpan.FromMilliseconds(afterMs);
        var leaves = _cluster.World.Now + wait;
        _cluster.World.After(
            wait, () => _cluster.World.Nodes[_follower].Post(() => call.Cancel(EtcdException.Cancelled())));

        Assert.Equal(GrpcStatus.Cancelled, Ask(call, "KV/Range")?.Status);
        Assert.Equal(leaves, _cluster.World.Now);
    }

    [Fact]
    public void A_read_ends_when_its_member_stops()
    {
        PauseOthers();
        _cluster.World.After(
            TimeSpan.FromMilliseconds(10),
            () => _cluster.World.Nodes[_follower].Post(_cluster.Etcd[_follower].Dispose));

        Assert.Equal("etcdserver: server stopped", Ask(Request("KV/Range"), "KV/Range")?.Message);
    }

    [Fact]
    public void A_barrier_waits_for_the_committed_writes_and_reads_no_key()
    {
        var server = _cluster.Servers[_follower];
        _cluster.World.Network.Link(_cluster.Leader, _follower).Conditions =
            new() { LatencyLeast = TimeSpan.FromMilliseconds(100) };
        var written = _cluster.Run(clerk => clerk.ExecuteAsync(KvRequest.Put("k", "v"u8.ToArray())).AsTask());
        Assert.True(server.StateMachine.Revision < written.Revision);

        Assert.Null(Ask(Request("Cluster/MemberList"), "Cluster/MemberList"));

        Assert.Equal(written.Revision, server.StateMachine.Revision);
        Assert.Equal(0, server.Operations.Measure().Sum(count => count.Value));
    }

    private static OneRequest Request(string method) => new(method == "KV/Range"
        ? new RangeRequest { Key = ByteString.CopyFromUtf8("k") }
        : new MemberListRequest { Linearizable = true });

    private void PauseOthers()
    {
        foreach (var at in Enumerable.Range(0, 3).Where(at => at != _follower))
            _cluster.World.Nodes[at].Pause();
    }

    private EtcdException? Ask(OneRequest call, string method) => _cluster.Run(
        _cluster.World.Nodes[_follower], () => _cluster.Etcd[_follower].RunAsync($"/etcdserverpb.{method}", call));
}
