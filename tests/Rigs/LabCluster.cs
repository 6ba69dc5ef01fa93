using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Rigs;

/// <summary>
/// Nodes without faults. By default they run on the loop of the test, and their time-outs are long. So minutes cost few
/// heartbeats, and whatever waits for a timer stands out.
/// </summary>
internal sealed class LabCluster(Rig rig, int count)
{
    public static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(30);

    private readonly SortedDictionary<int, StoreNode> _nodes = [];
    private readonly Dictionary<KvServer, EtcdServices> _etcd = [];

    /// <summary>
    /// Gives each node the default options and a host of its own, which a test can pause or cut off. The test then
    /// calls a server through <see cref="OnAsync"/>.
    /// </summary>
    public bool HasOwnHosts { get; init; }

    /// <summary>The limits of each node's etcd API; null: the nodes have none.</summary>
    public EtcdLimits? Etcd { get; init; }

    /// <summary>Changes the platform of each node that starts.</summary>
    public Func<NodePlatform, NodePlatform> Adapt { get; init; } = platform => platform;

    /// <summary>Changes the options of each node that starts.</summary>
    public Func<KvServerOptions, KvServerOptions> Configure { get; set; } = options => options;

    /// <summary>Whether the test makes a replica fail.</summary>
    public bool ExpectsFault { get; set; }

    /// <summary>The .NET of the nodes that start from now on, if they host a class.</summary>
    public RuntimeOptions? Runtime { get; set; }

    /// <summary>The running servers, in the order of their ids.</summary>
    public List<KvServer> Servers => [.. _nodes.Values.Select(node => node.Server)];

    public KvServer Leader => Servers.Single(Leads);

    public KvServer Follower => Servers.First(server => !Leads(server));

    public Configuration Founders =>
        new(Enumerable.Range(1, count).Select(id => new Member(new NodeId(id), AddressOf(id), MemberRole.Voter)));

    public static KvCommand Command(KvRequest request) => new(request, default, new RequestId(1), new RequestId(1));

    /// <summary>
    /// Founds a group whose first starts are recorded already. So its members ask nobody, and log no records.
    /// </summary>
    public static FirstStart FoundsQuietly(Configuration founders) =>
        FirstStart.Founds(new Configuration(founders.Members.Select(each => each with { Note = FirstStarts.Mark })));

    /// <summary>Changes the election time-out, and the heartbeat interval with it.</summary>
    public static KvServerOptions WithTimeout(KvServerOptions options, TimeSpan timeout)
    {
        var raft = options.Replica.Raft with { ElectionTimeout = timeout, HeartbeatInterval = timeout / 3 };
        return options with { Replica = options.Replica with { Raft = raft } };
    }

    /// <summary>The default options of a node. Without founders, it creates a cluster alone.</summary>
    public static KvServerOptions OptionsOf(Member member, Configuration? founders = null) => new()
    {
        ClusterId = SimCluster.ClusterId,
        Address = member.Address,
        Replica = new() { Raft = new() { Id = member.Id }, FirstStart = FirstStart.Founds(founders ?? new([member])) },
    };

    /// <summary>Starts a node that runs a state machine of the test instead of the store.</summary>
    public static Task<Replica<TResult>> StartAsync<TResult>(
        KvServerOptions options, NodePlatform platform, IStateMachine<TResult> machine,
        ReplicaObserver? observer = null) =>
        new RaftNode(options.Node, platform).StartGroupAsync(GroupId.First, options.Replica, machine, observer);

    /// <summary>Runs work on the loop of a server.</summary>
    public static Task<T> OnAsync<T>(KvServer server, Func<Task<T>> work) => OnLoopAsync(server.Node.Loop, work);

    public string AddressOf(int id) => HasOwnHosts ? $"n{id}" : $"{rig.Host.Name}:{id}";

    public SimNode HostOf(KvServer server) => HostOf(server.Replica.Raft.Id.Value);

    public EtcdServices EtcdOf(KvServer server) => _etcd[server];

    public KvServerOptions OptionsOf(int id)
    {
        var options = OptionsOf(new Member(new NodeId(id), AddressOf(id), MemberRole.Voter), Founders);
        if (!HasOwnHosts)
            options = WithTimeout(options, ElectionTimeout) with { Storage = new() { SegmentBytes = 4096 } };
        return Configure(options);
    }

    public NodePlatform PlatformOf(int id)
    {
        var platform = HostOf(id).Platform!;
        return Adapt(platform with { Disk = new Subdirectory(platform.Disk, $"n{id}", () => Task.CompletedTask) });
    }

    /// <summary>Starts all nodes, and waits for a leader.</summary>
    public async Task StartAsync()
    {
        // A founder waits for the answer of a host that does not exist yet.
        for (var id = 1; id <= count; id++)
            HostOf(id);
        for (var id = 1; id <= count; id++)
            await StartAsync(id);
        await SettleAsync();
        // The etcd API serves once it has learned that there are no users.
        if (Etcd is not null || HasOwnHosts)
            await rig.SleepAsync(HasOwnHosts ? TimeSpan.FromSeconds(3) : ElectionTimeout);
    }

    public async Task StartAsync(int id)
    {
        var platform = PlatformOf(id);
        _nodes[id] = await OnLoopAsync(platform.Loop, () => StartNodeAsync(id, platform));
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
            Servers[0].Replica.Raft.Options.ElectionTimeout * 5);
        await rig.UntilAsync(
            () => Servers.TrueForAll(server => server.Replica.Applied == Leader.Replica.Raft.LastIndex),
            Rig.Moment);
    }

    public Clerk NewClerk() => new(
        rig.Platform,
        new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [.. _nodes.Keys.Select(AddressOf)] });

    private static bool Leads(KvServer server) => server.Replica.Raft.Role == Role.Leader;

    private static async Task<T> OnLoopAsync<T>(NodeLoop loop, Func<Task<T>> work)
    {
        if (loop.IsCurrent)
            return await work();
        var started = new TaskCompletionSource<Task<T>>();
        loop.Post(_ => started.SetResult(work()), null);
        return await await started.Task;
    }

    private SimNode HostOf(int id)
    {
        if (!HasOwnHosts)
            return rig.Host;
        if (rig.World.Nodes.FirstOrDefault(each => each.Name == AddressOf(id)) is { } known)
            return known;
        var host = rig.World.AddNode(AddressOf(id), _ => { });
        host.Start();
        return host;
    }

    private async Task<StoreNode> StartNodeAsync(int id, NodePlatform platform)
    {
        var options = new StoreNodeOptions(OptionsOf(id), $"n{id}", fault => Assert.True(ExpectsFault, $"{fault}"))
        {
            Members = Founders.Members,
            Runtime = Runtime,
        };
        var node = await StoreNode.StartAsync(options, platform);
        if (Etcd is null)
            return node;
        var hasher = new QuickHasher(platform, platform.Entropy.NextUInt64);
        _etcd[node.Server] = new EtcdServices(node.Server, node.Options, platform, Etcd, hasher, AddressOf(id));
        return node;
    }
}
