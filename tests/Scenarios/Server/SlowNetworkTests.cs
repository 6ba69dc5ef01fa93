using RaftKv.Etcd;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>A cluster with a long election time-out works on a network whose round trips take over a second.</summary>
public sealed class SlowNetworkTests
{
    [Fact]
    public void A_follower_is_healthy() => Run(async (_, follower) =>
    {
        var report = await LabCluster.OnAsync(follower, follower.Node.Health.CheckAsync);

        Assert.True(report.IsHealthy, report.ToText());
    });

    [Fact]
    public void A_member_gets_the_status_of_the_others() => Run(async (cluster, follower) =>
    {
        await using var calls = new MemberCalls(follower.Node.Platform, cluster.OptionsOf(3));

        var answers = await LabCluster.OnAsync(follower, () => calls.AskAsync(["n1", "n2", "n3"]));

        Assert.All(answers, answer => Assert.Null(answer.Failure));
    });

    [Fact]
    public void A_follower_forwards_a_write_of_the_etcd_API() => Run(async (cluster, follower) =>
    {
        var put = new RaftKv.Etcd.Protocol.PutRequest { Key = EtcdCalls.Bytes("k") };

        Assert.Null(await LabCluster.OnAsync(follower, () => new LabCall(cluster.EtcdOf(follower), put, null).End));
    });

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

        static KvServerOptions OptionsOf(Machine node) => Patient(new()
        {
            ClusterId = "c",
            Address = node.Address,
            Replica = new() { Raft = new() { Id = node.Member.Id } },
        });
    }

    private static void Run(Func<LabCluster, KvServer, Task> test) => Rig.Run(async rig =>
    {
        var limits = new EtcdLimits().AllowingFor(TimeSpan.FromSeconds(5));
        var cluster = new LabCluster(rig, 3) { HasOwnHosts = true, Etcd = limits, Configure = Patient };
        await cluster.StartAsync();
        await rig.SleepAsync(TimeSpan.FromSeconds(30));
        rig.World.Network.SetConditions(new LinkConditions { LatencyLeast = TimeSpan.FromMilliseconds(600) });
        await test(cluster, cluster.Follower);
    });

    private static KvServerOptions Patient(KvServerOptions options)
    {
        var raft = options.Replica.Raft with
        {
            ElectionTimeout = TimeSpan.FromSeconds(5),
            HeartbeatInterval = TimeSpan.FromMilliseconds(500),
        };
        return options with { Replica = options.Replica with { Raft = raft } };
    }
}
