using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Rigs;

/// <summary>
/// Nodes on the loop of a test, without faults. Their time-outs are long, so minutes cost few heartbeats, and whatever
/// waits for a timer stands out.
/// </summary>
internal sealed class LabCluster(Rig rig, int count)
{
    public static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(30);

    private readonly SortedDictionary<int, StoreNode> _nodes = [];

    /// <summary>Changes the options of each node that starts.</summary>
    public Func<KvServerOptions, KvServerOptions> Configure { get; set; } = options => options;

    /// <summary>Whether the test makes a replica fail.</summary>
    public bool ExpectsFault { get; set; }

    /// <summary>The running servers, in the order of their ids.</summary>
    public List<KvServer> Servers => [.. _nodes.Values.Select(node => node.Server)];

    public KvServer Leader => Servers.Single(Leads);

    public KvServer Follower => Servers.First(server => !Leads(server));

    public Configuration Founders =>
        new(Enumerable.Range(1, count).Select(id => new Member(new NodeId(id), AddressOf(id), MemberRole.Voter)));

    public static KvCommand Command(KvRequest request) => new(request, default, new RequestId(1), new RequestId(1));

    public string AddressOf(int id) => $"{rig.Host.Name}:{id}";

    public KvServerOptions OptionsOf(int id) => Configure(new KvServerOptions
    {
        ClusterId = SimCluster.ClusterId,
        Address = AddressOf(id),
        Replica = new ReplicaOptions
        {
            Raft = new()
            {
                Id = new NodeId(id),
                ElectionTimeout = ElectionTimeout,
                HeartbeatInterval = ElectionTimeout / 3,
            },
            FirstStart = FirstStart.Founds(Founders),
        },
        Storage = new StorageOptions { SegmentBytes = 4096 },
    });

    public NodePlatform PlatformOf(int id) =>
        rig.Platform with { Disk = new Subdirectory(rig.Platform.Disk, $"n{id}", () => Task.CompletedTask) };

    /// <summary>Starts all nodes, and waits for a leader.</summary>
    public async Task StartAsync()
    {
        for (var id = 1; id <= count; id++)
            await StartAsync(id);
        await SettleAsync();
    }

    public async Task StartAsync(int id)
    {
        var options = new StoreNodeOptions(OptionsOf(id), $"n{id}", fault => Assert.True(ExpectsFault, $"{fault}"))
        {
            Members = Founders.Members,
        };
        _nodes[id] = await StoreNode.StartAsync(options, PlatformOf(id));
    }

    /// <summary>Stops a node in order. With nothing in progress, that takes no time-out.</summary>
    public async Task StopAsync(int id)
    {
        _nodes.Remove(id, out var node);
        var began = rig.Now;
        await node!.StopAsync();
        Assert.InRange(rig.Now - began, TimeSpan.Zero, Rig.Moment);
    }

    /// <summary>Ends the only Clerk and all nodes. Not even a timer that fires once may stay.</summary>
    public async Task EndAsync(Clerk clerk)
    {
        await clerk.DisposeAsync();
        foreach (var id in _nodes.Keys.ToList())
            await StopAsync(id);
        await rig.SleepAsync(Rig.Moment);
        Assert.Null(Leftovers.OnClient(rig.Host));
    }

    /// <summary>Waits until all nodes follow a leader. They must then apply its log without a further timer.</summary>
    public async Task SettleAsync()
    {
        await rig.UntilAsync(
            () => Servers.Find(Leads) is { } leader
                && Servers.TrueForAll(each => each.Replica.Raft.Leader == leader.Replica.Raft.Id),
            ElectionTimeout * 5);
        await rig.UntilAsync(
            () => Servers.TrueForAll(server => server.Replica.Applied == Leader.Replica.Raft.LastIndex),
            Rig.Moment);
    }

    public Clerk NewClerk() => new(
        rig.Platform,
        new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [.. _nodes.Keys.Select(AddressOf)] });

    private static bool Leads(KvServer server) => server.Replica.Raft.Role == Role.Leader;
}
