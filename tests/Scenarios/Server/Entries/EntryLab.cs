using System.Text;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Startup;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server.Entries;

/// <summary>The ways to start a node.</summary>
public enum Entry
{
    /// <summary>The start that <c>raftkv serve</c> and <c>raftkv etcd</c> share.</summary>
    Serve,

    /// <summary>The start of <c>AddReplicated</c>.</summary>
    ClassHost,

    /// <summary>The start of <c>AddRaftKvServer</c>.</summary>
    StoreHost,

    /// <summary>The start of <c>AddStateMachine</c>.</summary>
    MachineHost,

    /// <summary>The start of <c>AddAsyncStateMachine</c>.</summary>
    AsyncMachineHost,

    /// <summary><c>KvServer.StartAsync</c> with a node of its own.</summary>
    Store,

    /// <summary><c>KvServer.StartAsync</c> on the program's <c>RaftNode</c>.</summary>
    StoreOnNode,

    /// <summary>A store with the services of <c>EtcdServer</c>.</summary>
    StoreWithEtcdApi,

    /// <summary><c>RaftNode.StartGroupAsync</c>.</summary>
    StateMachine,

    /// <summary><c>AsyncGroups.StartGroupAsync</c>.</summary>
    AsyncStateMachine,
}

/// <summary>Nodes on the loop of a test, which all start in one way and with the default options.</summary>
internal sealed class EntryLab(Rig rig, Entry entry, int count = 3, int firstPort = 1)
{
    private readonly SortedDictionary<int, (IReplica Replica, IDisposable Node)> _running = [];

    /// <summary>Changes the platform of each node that starts.</summary>
    public Func<NodePlatform, NodePlatform> Adapt { get; init; } = platform => platform;

    /// <summary>Changes the options of each node that starts.</summary>
    public Func<KvServerOptions, KvServerOptions> Configure { get; set; } = options => options;

    /// <summary>The beginning of the name of each node's directory.</summary>
    public string Directory { get; set; } = "first";

    /// <summary>The stores of the last starts, by their ids.</summary>
    public Dictionary<int, KvServer> Stores { get; } = [];

    /// <summary>The etcd APIs of the last starts, by their ids.</summary>
    public Dictionary<int, EtcdServices> Etcd { get; } = [];

    /// <summary>The nodes of the last starts that have a host, by their ids.</summary>
    public Dictionary<int, IMemberNode> Hosted { get; } = [];

    public Configuration Founders =>
        new(Enumerable.Range(1, count).Select(id => new Member(new NodeId(id), AddressOf(id), MemberRole.Voter)));

    public IEnumerable<IReplica> Replicas => _running.Values.Select(each => each.Replica);

    public IReplica this[int id] => _running[id].Replica;

    private bool HasStateMachine => entry is Entry.StateMachine or Entry.AsyncStateMachine
        or Entry.MachineHost or Entry.AsyncMachineHost;

    public string AddressOf(int id) => $"{rig.Host.Name}:{firstPort + id - 1}";

    public IDisk DiskOf(int id) =>
        new Subdirectory(rig.Platform.Disk, $"{Directory}{firstPort + id}", () => Task.CompletedTask);

    public KvServerOptions OptionsOf(int id, FirstStart firstStart) => Configure(new KvServerOptions
    {
        ClusterId = SimCluster.ClusterId,
        Address = AddressOf(id),
        Replica = new() { Raft = new() { Id = new NodeId(id) }, FirstStart = firstStart },
        Storage = new() { SegmentBytes = 256 * 1024 },
    });

    public Clerk NewClerk() => new(
        rig.Platform,
        new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [.. _running.Keys.Select(AddressOf)] });

    /// <summary>Founds the cluster on some nodes, or on all, and waits until they follow a leader.</summary>
    public async Task FoundAsync(params int[] ids)
    {
        foreach (var id in ids.Length > 0 ? ids : Enumerable.Range(1, count))
        {
            var options = OptionsOf(id, FirstStart.Refused);
            await RaftNode.FoundAsync(options.ClusterId, new NodeId(id), Founders, options.Storage, DiskOf(id));
            await StartAsync(id, FirstStart.Refused);
        }

        await SettleAsync();
    }

    public Task SettleAsync() => rig.UntilAsync(
        () => Replicas.All(replica => replica.Raft.Leader != NodeId.None && replica.Applied == replica.Raft.LastIndex),
        TimeSpan.FromSeconds(20));

    public async Task StartAsync(int id, FirstStart firstStart)
    {
        var options = OptionsOf(id, firstStart);
        var platform = Adapt(rig.Platform with { Disk = DiskOf(id) });
        if (HasStateMachine)
        {
            _running[id] = await StartStateMachineAsync(options, platform);
            return;
        }

        var store = Stores[id] = await StartStoreAsync(options, platform);
        _running[id] = (store.Replica, entry == Entry.StoreOnNode ? store.Node : store);
        if (entry == Entry.StoreWithEtcdApi)
            Etcd[id] = new EtcdServices(store, options, platform, new EtcdLimits(), new QuickHasher(platform, () => 1));
    }

    /// <summary>Stops one node that has a host, in order.</summary>
    public async Task StopAsync(int id)
    {
        await Hosted[id].StopAsync();
        _running.Remove(id);
    }

    public void Stop()
    {
        foreach (var services in Etcd.Values)
            services.Dispose();
        foreach (var (_, node) in _running.Values)
            node.Dispose();
        Etcd.Clear();
        _running.Clear();
    }

    /// <summary>Overwrites one value some times.</summary>
    public async Task WriteAsync(string text, int times = 1)
    {
        await using var clerk = NewClerk();
        for (var i = 0; i < times; i++)
        {
            if (HasStateMachine)
                await ProposeAsync((Replica<string?>)Replicas.Single(each => each.Raft.Role == Role.Leader), text);
            else if (entry == Entry.ClassHost)
                await new ReplicatedClient<Notes>(clerk).CallAsync(notes => notes.Replace(text));
            else
                await clerk.PutAsync("key", text);
        }
    }

    public async Task<ServerStatus> StatusAsync(int id)
    {
        await using var clerk = NewClerk();
        return await clerk.GetStatusAsync(AddressOf(id));
    }

    private async Task ProposeAsync(Replica<string?> leader, string text)
    {
        var command = Encoding.UTF8.GetBytes($"key={text}");
        ProposalStatus status;
        while ((status = (await leader.ProposeAsync(command)).Status) == ProposalStatus.Busy)
            await rig.SleepAsync(Rig.Ms(1));
        Assert.Equal(ProposalStatus.Applied, status);
    }

    private static SlowMachine<string?> NewAsyncMachine(NodePlatform platform) =>
        new(last: null, () => new TextTable(), platform, () => Rig.Ms(1));

    private StoreNodeOptions HostOptionsOf(KvServerOptions options) =>
        new(options, Directory, _ => { }) { IsHosted = entry != Entry.Serve };

    private async Task<(IReplica, IDisposable)> StartStateMachineAsync(KvServerOptions options, NodePlatform platform)
    {
        if (entry is Entry.MachineHost or Entry.AsyncMachineHost)
        {
            var machines = new GroupMachines<string?>((_, _) => entry == Entry.MachineHost
                ? new LoopMachine<string?>(new TextTable())
                : new AsyncMachine<string?>(NewAsyncMachine(platform), platform));
            var hosted = Hosted[options.Replica.Raft.Id.Value] = await MachineNode<string?>.StartAsync(
                HostOptionsOf(options) with { MachineGroups = 1 }, machines, platform);
            return (hosted.First, hosted.Node);
        }

        if (entry == Entry.AsyncStateMachine)
        {
            var node = new RaftNode(options.Node, platform);
            return (await node.StartGroupAsync(GroupId.First, options.Replica, NewAsyncMachine(platform)), node);
        }

        var plain = new RaftNode(options.Node, platform);
        return (await plain.StartGroupAsync(GroupId.First, options.Replica, new TextTable()), plain);
    }

    private async Task<KvServer> StartStoreAsync(KvServerOptions options, NodePlatform platform)
    {
        if (entry is Entry.Store or Entry.StoreWithEtcdApi)
            return await KvServer.StartAsync(options, platform);
        if (entry == Entry.StoreOnNode)
        {
            var node = new RaftNode(options.Node, platform);
            return await KvServer.StartAsync(node, GroupId.First, options.Replica, options.KeyValue);
        }

        if (entry == Entry.ClassHost)
            options = options with { KeyValue = new KvOptions { Class = ReplicatedClass.ForServer(typeof(Notes)) } };
        var store = await StoreNode.StartAsync(HostOptionsOf(options), platform);
        Hosted[options.Replica.Raft.Id.Value] = store;
        return store.Server;
    }
}

/// <summary>A class that can grow, or keep its size.</summary>
[ClassVersion(1)]
public sealed class Notes
{
    private readonly List<string> _all = [];

    public int Add(string text)
    {
        _all.Add(text);
        return _all.Count;
    }

    /// <summary>Replaces the last note.</summary>
    public int Replace(string text)
    {
        if (_all.Count > 0)
            _all.RemoveAt(_all.Count - 1);
        return Add(text);
    }
}
