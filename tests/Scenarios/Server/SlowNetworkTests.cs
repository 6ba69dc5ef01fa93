using RaftKv.Maintenance;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Replicas;

/// <summary>A cluster with a long election time-out works on a network whose round trips take over a second.</summary>
public sealed class SlowNetworkTests
{
    private readonly QuietCluster _cluster;
    private KvServerOptions _options = null!;

    public SlowNetworkTests()
    {
        _cluster = new QuietCluster(nodes: 3, hasEtcd: true, Patient);
        _cluster.World.RunFor(TimeSpan.FromSeconds(30));
        _cluster.World.Network.SetConditions(new LinkConditions { LatencyLeast = TimeSpan.FromMilliseconds(600) });
    }

    private SimNode Follower => _cluster.World.Nodes[_cluster.Follower];

    [Fact]
    public void A_follower_is_healthy()
    {
        var report = _cluster.Run(Follower, _cluster.Servers[_cluster.Follower].Node.Health.CheckAsync);

        Assert.True(report.IsHealthy, report.ToText());
    }

    [Fact]
    public void A_member_gets_the_status_of_the_others()
    {
        var platform = _cluster.Servers[_cluster.Follower].Node.Platform;

        var answers = _cluster.Run(Follower, () => MemberCalls.AskAsync(platform, _options, ["n1", "n2", "n3"]));

        Assert.All(answers, answer => Assert.Null(answer.Failure));
    }

    [Fact]
    public void A_follower_forwards_a_write_of_the_etcd_API()
    {
        var call = new Etcd.OneRequest(new RaftKv.Etcd.Protocol.PutRequest { Key = Etcd.EtcdNode.Bytes("k") });

        var failure = _cluster.Run(
            Follower, () => _cluster.Etcd[_cluster.Follower].RunAsync("/etcdserverpb.KV/Put", call));

        Assert.Null(failure);
    }

    [Fact]
    public void A_damaged_member_repairs_itself()
    {
        var world = new SimWorld(seed: 1);
        Machine[] nodes = [.. Enumerable.Range(1, 3).Select(id => new Machine(world, $"n{id}", id, OptionsOf))];
        foreach (var node in nodes)
        {
            node.Install(shards: 0, FirstStart.Founds(new(nodes.Select(each => each.Member))), nodes);
            node.Host.Start();
        }

        world.Sleep(TimeSpan.FromSeconds(30));
        world.Network.SetConditions(new LinkConditions { LatencyLeast = TimeSpan.FromMilliseconds(600) });
        var victim = nodes.First(node => node.Server!.Replica.Raft.Role != RaftKv.Consensus.Role.Leader);
        victim.Stop();
        victim.Disk.Volume.Files[SegmentHeader.FileName(1)].FlipBit(20, 0);

        Assert.Null(victim.TryServe(others: nodes));

        KvServerOptions OptionsOf(Machine node) => _options with
        {
            Address = node.Address,
            Replica = _options.Replica with { Raft = _options.Replica.Raft with { Id = node.Member.Id } },
        };
    }

    private KvServerOptions Patient(KvServerOptions options)
    {
        var raft = options.Replica.Raft with
        {
            ElectionTimeout = TimeSpan.FromSeconds(5),
            HeartbeatInterval = TimeSpan.FromMilliseconds(500),
        };
        _options = options with { Replica = options.Replica with { Raft = raft } };
        return _options;
    }
}
