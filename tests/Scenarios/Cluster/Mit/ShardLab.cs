using System.Globalization;
using System.Runtime.CompilerServices;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>
/// Lab 5: a sharded store. As in the lab, nodes join and leave in groups of three, and there are 12 shards. The nodes
/// of group 0 found the store and have the controller. The history of all clients must be linearizable.
/// </summary>
internal sealed class ShardLab : Lab
{
    public const int Shards = 12;

    private const int GroupSize = 3;
    private const int Keys = 60;

    private readonly SortedDictionary<NodeId, ShardHost> _shardHosts = [];
    private readonly ShardHistory _history;
    private readonly Member[] _members;
    private readonly string?[] _values = new string?[Keys];
    private int _clients;

    private ShardLab(ulong seed, int groups)
        : base(seed, groups * GroupSize)
    {
        _members = Voters();
        _history = new ShardHistory(World.Scheduler, Shards);
        Hosts = [.. AddMachines().Select(machine => machine.Host)];
        StartAll();
        User = NewClient();
        Await("the map", () => _shardHosts.Count == Servers && _shardHosts.Values.All(host => host.Map is not null));
    }

    public override IReadOnlyList<SimNode> Hosts { get; }

    /// <summary>A client for the checks.</summary>
    public KvClient User { get; }

    /// <summary>Runs a scenario with one seed by default, because it has 13 Raft groups.</summary>
    /// <param name="groups">The number of groups of nodes.</param>
    /// <param name="scenario">The scenario.</param>
    /// <param name="test">The name of the test.</param>
    public static void Run(int groups, Action<ShardLab> scenario, [CallerMemberName] string test = "") =>
        Run(test, seed => new ShardLab(seed, groups), scenario, seeds: 1);

    public KvClient NewClient()
    {
        var number = ++_clients;
        string[] nodes = [.. _members.Select(member => member.Address)];
        var client = new KvClient(
            World, number, platform => new Clerk(platform, ClerkOptionsOf(nodes, _history.ObserverOf(number))));
        client.Host.Start();
        Sleep(0);
        return client;
    }

    /// <summary>Begins a change of the map by a client.</summary>
    public static KvJob Begin(KvClient client, Func<ShardAdministrator, Task> change) => client.Begin(async () =>
    {
        await using var administrator = new ShardAdministrator(client.Clerk);
        await change(administrator);
    });

    public KvJob BeginJoin(KvClient client, params int[] groups) =>
        Begin(client, administrator => administrator.JoinAsync([.. groups.SelectMany(NodesOf)]));

    public KvJob BeginLeave(KvClient client, params int[] groups) => Begin(
        client, administrator => administrator.LeaveAsync([.. groups.SelectMany(NodesOf).Select(node => node.Id)]));

    public void Join(params int[] groups)
    {
        var join = BeginJoin(User, groups);
        Await($"join of {string.Join(' ', groups)}", () => join.IsDone);
    }

    public void Leave(params int[] groups)
    {
        var leave = BeginLeave(User, groups);
        Await($"leave of {string.Join(' ', groups)}", () => leave.IsDone);
    }

    /// <summary>The newest map that any node knows.</summary>
    public ShardMap Map => _shardHosts.Values.Select(host => host.Map).OfType<ShardMap>().MaxBy(map => map.Version)!;

    /// <summary>The nodes of a group.</summary>
    public IReadOnlyList<ShardNode> NodesOf(int group) =>
    [
        .. _members.Skip(group * GroupSize).Take(GroupSize)
            .Select(member => new ShardNode(member.Id.Value, member.Address)),
    ];

    /// <summary>The shards that run on the nodes of a group.</summary>
    public IEnumerable<KvServer> ShardsOn(int group) =>
        NodesOf(group).SelectMany(node => _shardHosts[new(node.Id)].Shards);

    /// <summary>The ids of the nodes on which a shard runs.</summary>
    public IEnumerable<int> NodesWith(int shard) =>
        _shardHosts.Where(host => host.Value.Shards.Any(server => server.Group.Value == shard))
            .Select(host => host.Key.Value);

    /// <summary>Ends a server by a power loss, or starts it again.</summary>
    public void CrashOrStart(int server)
    {
        if (IsUp(server))
            Crash(server);
        else
            Hosts[server].Start();
    }

    /// <summary>Ends the nodes of a group by a power loss.</summary>
    public void Shutdown(int group)
    {
        foreach (var node in NodesOf(group))
            Crash(node.Id - 1);
    }

    public void Start(int group)
    {
        foreach (var node in NodesOf(group))
            Hosts[node.Id - 1].Start();
    }

    /// <summary>Cuts a client off from all nodes, or connects it again.</summary>
    public void SetReachable(KvClient client, bool isReachable)
    {
        for (var node = 0; node < Servers; node++)
            Network.SetLinks(client.Host.Index, node, isReachable);
    }

    /// <summary>The bytes of all snapshots on all disks.</summary>
    public long SnapshotBytes => Disks.SelectMany(disk => disk.Volume.Files.Values)
        .Where(file => SnapshotHeader.TryParseName(file.Name, out _, out _)).Sum(file => file.Length);

    /// <summary>Writes a new value to each key.</summary>
    /// <param name="length">The length of the values, at least.</param>
    public void PutAll(int length = 0)
    {
        var puts = Enumerable.Range(0, Keys).Select(key =>
        {
            _values[key] = FreshValue().PadLeft(length, '.');
            return User.BeginPut(Name(key), _values[key]!);
        }).ToArray();
        Await("puts of all keys", () => puts.All(put => put.IsDone));
    }

    /// <summary>Reads every key and compares it with the last value of <see cref="PutAll"/>.</summary>
    public void CheckAll()
    {
        var gets = Enumerable.Range(0, Keys).Select(BeginCheck).ToArray();
        Await("gets of all keys", () => gets.All(get => get.IsDone));
    }

    /// <summary>Begins to read a key. It must have the last value of <see cref="PutAll"/>.</summary>
    public KvJob BeginCheck(int key) =>
        User.Begin(async () => Assert.Equal(_values[key], await User.Clerk.GetStringAsync(Name(key))));

    /// <summary>The shard of a key.</summary>
    public static int ShardOf(int key) => ShardMap.ShardOf(Name(key), Shards);

    public static IEnumerable<int> AllKeys => Enumerable.Range(0, Keys);

    /// <summary>Reads random keys, and writes them if no other client has changed them since.</summary>
    public KvJob BeginUse(KvClient client, Func<bool> isOver) => client.Begin(async () =>
    {
        while (!isOver())
        {
            var key = $"own{Random(5)}";
            var read = await client.Clerk.GetStringAsync(key);
            await client.Clerk.CompareAndSwapAsync(key, read, FreshValue());
            await Task.Delay(TimeSpan.FromMilliseconds(Random(50)), client.Time);
        }
    });

    /// <summary>Removes all faults. Then all shards must get to their places, and all keys must be right.</summary>
    public override void Finish()
    {
        Heal();
        var wait = Begin(User, administrator => administrator.WaitAsync());
        Await("the place of each shard", () => wait.IsDone);
        if (_values[0] is not null)
            CheckAll();
        RequireLinearizable(_history.Operations);
    }

    private static string Name(int key) => key.ToString(CultureInfo.InvariantCulture);

    private static KvServerOptions OptionsOf(Machine machine) => new()
    {
        ClusterId = SimCluster.ClusterId,
        Address = machine.Address,
        Replica = new ReplicaOptions
        {
            Raft = new RaftOptions { Id = machine.Member.Id, ElectionTimeout = ElectionTimeout },
            SnapshotEveryEntries = 50,
            SnapshotLogPercent = 0,
            TrailingEntries = 10,
        },
    };

    private Machine[] AddMachines()
    {
        var cluster = new KnownCluster(World, "the store", Shards, [], new Situations());
        var founding = FirstStart.Founds(new Configuration(_members[..GroupSize]));
        Machine[] machines = [.. _members.Select(each => new Machine(World, each.Address, each.Id.Value, OptionsOf))];
        cluster.Nodes.AddRange(machines);
        foreach (var machine in machines)
        {
            machine.Configure = cluster.Observe;
            machine.Serving += (node, _) => _shardHosts[machine.Member.Id] = node.Shards!;
            machine.Install(Shards, machine.Id <= GroupSize ? founding : FirstStart.Joins, machines[..GroupSize]);
        }

        return machines;
    }
}
