using System.Globalization;
using System.Runtime.CompilerServices;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Linearizability;
using RaftKv.Scenarios.Catalogue;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;
using Xunit.Sdk;

namespace RaftKv.Scenarios.Labs;

/// <summary>
/// Lab 5: a sharded store. As in the lab, nodes join and leave in groups of three, and there are 12 shards. The nodes
/// of group 0 found the store and have the controller. The history of all clients must be linearizable.
/// </summary>
internal sealed class ShardLab
{
    public const int Shards = 12;

    private const int GroupSize = 3;
    private const int Keys = 60;
    private const long CheckerSteps = 20_000_000;
    private static readonly TimeSpan _electionTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);
    private static readonly string? _traceFile = Environment.GetEnvironmentVariable("RAFTKV_SCENARIO_TRACE");

    private readonly SortedDictionary<NodeId, ShardHost> _shardHosts = [];
    private readonly ShardHistory _history;
    private readonly Member[] _members;
    private readonly SimNode[] _hosts;
    private readonly IDecisions _choose;
    private readonly string?[] _values = new string?[Keys];
    private int _clients;
    private int _lastValue;

    private ShardLab(ulong seed, int groups)
    {
        World = new SimWorld(seed, new WorldOptions
        {
            Network = new NetworkOptions { Mode = DeliveryMode.Adversarial },
            RecordsTrace = _traceFile is not null,
        });
        _choose = World.Decisions.Stream(Concern.Workload, lane: -1);
        _members =
        [
            .. Enumerable.Range(1, groups * GroupSize).Select(id => new Member(new(id), $"n{id}", MemberRole.Voter)),
        ];
        _history = new ShardHistory(World.Scheduler, Shards);
        _hosts = [.. AddMachines().Select(machine => machine.Host)];
        Network = new LabNetwork(World.Network, _hosts.Length);
        foreach (var host in _hosts)
            host.Start();
        User = NewClient();
        Await("the map", () =>
            _shardHosts.Count == _hosts.Length && _shardHosts.Values.All(host => host.Map is not null));
    }

    public SimWorld World { get; }

    public LabNetwork Network { get; }

    /// <summary>A client for the checks.</summary>
    public KvClient User { get; }

    /// <summary>Runs a scenario with one seed by default, because it has 13 Raft groups.</summary>
    /// <param name="groups">The number of groups of nodes.</param>
    /// <param name="scenario">The scenario.</param>
    /// <param name="test">The name of the test.</param>
    public static void Run(int groups, Action<ShardLab> scenario, [CallerMemberName] string test = "") =>
        ScenarioSeeds.ForEach(test, seed =>
        {
            var lab = new ShardLab(seed, groups);
            scenario(lab);
            lab.Finish();
        }, seeds: 1);

    public KvClient NewClient()
    {
        var number = ++_clients;
        string[] nodes = [.. _members.Select(member => member.Address)];
        var client = new KvClient(World, number, platform => new Clerk(platform, new ClerkOptions
        {
            Endpoints = nodes,
            ClusterId = SimCluster.ClusterId,
            AttemptTimeout = _electionTimeout / 2,
            OperationTimeout = Timeout.InfiniteTimeSpan,
            Observer = _history.ObserverOf(number),
        }));
        client.Host.Start();
        Sleep(0);
        return client;
    }

    public void Sleep(int milliseconds)
    {
        World.RunFor(TimeSpan.FromMilliseconds(milliseconds));
        CheckWorld();
    }

    public void Await(string what, Func<bool> condition, TimeSpan? patience = null)
    {
        if (!IsWithin(patience ?? _patience, condition))
            Fail($"{what} did not happen within {(patience ?? _patience).TotalSeconds} s");
    }

    public bool IsWithin(TimeSpan limit, Func<bool> condition)
    {
        var isMet = World.RunUntil(condition, limit);
        CheckWorld();
        return isMet;
    }

    public int Random(int exclusiveMax) => _choose.Choose("scenario", exclusiveMax);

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

    /// <summary>Ends a node by a power loss.</summary>
    public void Crash(int node) => _hosts[node - 1].Crash(isPowerLoss: true);

    /// <summary>Ends a node by a power loss, or starts it again.</summary>
    public void CrashOrStart(int node)
    {
        if (_hosts[node - 1].IsRunning)
            Crash(node);
        else
            _hosts[node - 1].Start();
    }

    /// <summary>Removes all faults.</summary>
    public void Heal()
    {
        Network.Heal();
        foreach (var host in _hosts.Where(host => !host.IsRunning))
            host.Start();
    }

    /// <summary>Ends the nodes of a group by a power loss.</summary>
    public void Shutdown(int group)
    {
        foreach (var node in NodesOf(group))
            Crash(node.Id);
    }

    public void Start(int group)
    {
        foreach (var node in NodesOf(group))
            _hosts[node.Id - 1].Start();
    }

    /// <summary>Cuts a client off from all nodes, or connects it again.</summary>
    public void SetReachable(KvClient client, bool isReachable)
    {
        for (var node = 0; node < _hosts.Length; node++)
            Network.SetLinks(client.Host.Index, node, isReachable);
    }

    /// <summary>The bytes of all snapshots on all disks.</summary>
    public long SnapshotBytes => _hosts.SelectMany(host => ((SimStorage)host.Storage).Volume.Files.Values)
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

    /// <summary>Returns a value that was never written.</summary>
    public string FreshValue() => (++_lastValue).ToString(CultureInfo.InvariantCulture);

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

    public void Fail(string reason)
    {
        if (_traceFile is not null)
            File.WriteAllLines(_traceFile, World.TraceLines);
        throw new XunitException($"{reason} (at {World.Now.TotalSeconds} s)");
    }

    private static string Name(int key) => key.ToString(CultureInfo.InvariantCulture);

    private static KvServerOptions OptionsOf(Machine machine) => new()
    {
        ClusterId = SimCluster.ClusterId,
        Address = machine.Address,
        Replica = new ReplicaOptions
        {
            Raft = new RaftOptions { Id = machine.Member.Id, ElectionTimeout = _electionTimeout },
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

    /// <summary>Removes all faults. Then all shards must get to their places, and all keys must be right.</summary>
    private void Finish()
    {
        Heal();
        var wait = Begin(User, administrator => administrator.WaitAsync());
        Await("the place of each shard", () => wait.IsDone);
        if (_values[0] is not null)
            CheckAll();
        var history = _history.Operations;
        var verdict = Checker.Check(new KvModel(), history, new Budget { Steps = CheckerSteps }).Verdict;
        if (verdict != Verdict.Linearizable)
            Fail($"linearizability: {verdict}, {HistoryText.Explain(history, CheckerSteps)}");
    }

    private void CheckWorld()
    {
        if (World.Failure is { } failure)
            Fail($"{failure}");
    }
}
