using System.Runtime.CompilerServices;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Linearizability;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>
/// A lab with key-value servers and Clerks. In every scenario, the history of all Clerks must be linearizable.
/// </summary>
internal sealed class KvLab : GroupLab<KvResult>
{
    /// <summary>
    /// If three of five servers are left and a tenth of all messages is lost, an election can take more than 6 s. The
    /// labs allow 120 s for a whole test.
    /// </summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(30);

    private readonly SimCluster _cluster;
    private readonly HistoryRecorder<KvInput, KvOutput> _history = new();
    private readonly HistoryClock _clock;
    private readonly RevisionOrder _revisions = new();
    private readonly List<HistoryObserver> _observers = [];
    private int _hosts;
    private int _clients;

    private KvLab(
        ulong seed, int servers, Func<SeedConfiguration, SeedConfiguration>? configure, NetworkOptions? network,
        int spares = 0)
        : base(seed, servers + spares, network)
    {
        var drawn = Clusters.General(World.Decisions.Stream(Concern.Configuration));
        var configuration = drawn with
        {
            Nodes = servers,
            // Their clients would be hosts between the servers, but the network of a lab numbers servers like hosts.
            SideGroups = 0,
            Faults = drawn.Faults with { FlushLatency = TimeSpan.FromMilliseconds(0.5), TimeScale = ElectionTimeout },
            Raft = drawn.Raft with
            {
                HeartbeatInterval = HeartbeatInterval,
                PreVoters = -1,
                QuorumCheckers = -1,
                LeaseReads = false,
                MaxAppendBytes = 64 * 1024,
                MaxInflightAppends = 64,
                MaxInflightBytes = 1 << 20,
                MaxUncommittedBytes = 1 << 20,
                SnapshotBytesPerSecond = 0,
            },
            Storage = drawn.Storage with
            {
                SnapshotEveryEntries = 1_000_000,
                Limits = new KvLimits(),
                UnlikeServers = 0,
            },
        };
        Configuration = configure?.Invoke(configuration) ?? configuration;
        _cluster = new SimCluster(World, Configuration);
        _clock = new HistoryClock(World.Scheduler);
        StartAll();
        for (var spare = 0; spare < spares; spare++)
            _cluster.AddServer();
        Sleep(TimeSpan.Zero);
        // A founder that has missed the beginning of its cluster would wait for a leader.
        Await("the founding", () => Enumerable.Range(0, servers).All(i => ServerOf(i)?.Node.HasEnteredCluster == true));
    }

    /// <summary>
    /// The configuration of the servers. The seed draws the sizes of segments and chunks, and the kind of store.
    /// </summary>
    public SeedConfiguration Configuration { get; }

    public override IReadOnlyList<SimNode> Hosts => _cluster.Hosts;

    public override ClusterChecks Checks => _cluster.Checks;

    /// <summary>The number of operations with an unknown outcome.</summary>
    public int UnknownOutcomes => _observers.Sum(observer => observer.UnknownOutcomes);

    /// <summary>The number of entries in the longest log.</summary>
    public long LongestLog => Enumerable.Range(0, Servers).Max(server =>
        RaftOf(server) is { } raft ? raft.LastIndex - raft.FirstIndex + 1 : 0);

    /// <summary>Runs a scenario over all seeds.</summary>
    public static void Run(
        int servers, Action<KvLab> scenario, Func<SeedConfiguration, SeedConfiguration>? configure = null,
        NetworkOptions? network = null, [CallerMemberName] string test = "") =>
        Run(test, seed => new KvLab(seed, servers, configure, network), scenario);

    /// <summary>Runs a scenario with more servers, which wait to be added to the cluster.</summary>
    public static void RunWithSpares(
        int servers, int spares, Action<KvLab> scenario, Func<SeedConfiguration, SeedConfiguration>? configure = null,
        [CallerMemberName] string test = "") =>
        Run(test, seed => new KvLab(seed, servers, configure, null, spares), scenario);

    /// <summary>Runs a scenario without random choices, with a single seed.</summary>
    public static void RunFirstSeed(
        int servers, Action<KvLab> scenario, Func<SeedConfiguration, SeedConfiguration>? configure = null) =>
        RunOnce(new KvLab(1, servers, configure, null), scenario);

    public override Replica<KvResult>? ReplicaOf(int server) => ServerOf(server)?.Replica;

    public override ulong StateOf(int server) => ServerOf(server)?.StateMachine.StateHash ?? 0;

    /// <summary>The running server; null while it is down or recovers.</summary>
    public KvServer? ServerOf(int server) =>
        Hosts[server].IsRunning && _cluster.ServerOn(server) is { Replica.IsStopped: false } running
            ? running
            : null;

    /// <summary>Creates a client that reaches the given servers. Without arguments, it reaches all.</summary>
    public KvClient NewClient(params ReadOnlySpan<int> servers)
    {
        var client = new KvClient(World, ++_hosts, Open);
        client.Host.Start();
        Reach(client, servers);
        Sleep(TimeSpan.Zero);
        return client;
    }

    /// <summary>Connects a client to the given servers only. Without arguments, it reaches all.</summary>
    public void Reach(KvClient client, params ReadOnlySpan<int> servers)
    {
        for (var server = 0; server < Servers; server++)
            Network.SetLinks(client.Host.Index, server, servers.IsEmpty || servers.Contains(server));
    }

    /// <summary>Puts, within 30 s.</summary>
    public void Put(KvClient client, string key, string value)
    {
        var put = client.BeginPut(key, value);
        Await($"put {key}", () => put.IsDone, _patience);
    }

    /// <summary>Reads, within 30 s.</summary>
    public string? Get(KvClient client, string key)
    {
        string? value = null;
        var get = client.Begin(async () => value = await client.Clerk.GetStringAsync(key));
        Await($"get {key}", () => get.IsDone, _patience);
        return value;
    }

    /// <summary>Begins a read of a given kind.</summary>
    public static KvRead BeginRead(KvClient client, string key, ReadOptions reads)
    {
        var read = new KvRead();
        read.Job = client.Begin(async () =>
            read.Result = await client.Clerk.ReadAsync(KvRequest.Get(key), reads));
        return read;
    }

    /// <summary>Reads in a given way, within 30 s.</summary>
    public KvRead Read(KvClient client, string key, ReadOptions reads)
    {
        var read = BeginRead(client, key, reads);
        Await($"read {key}", () => read.IsDone, _patience);
        return read;
    }

    public string AddressOf(int server) => _cluster.Addresses[server];

    /// <summary>Asks a server for a change of membership.</summary>
    public Task<ProposalOutcome<Configuration>> BeginChange(int leader, params MemberChange[] changes)
    {
        Task<ProposalOutcome<Configuration>>? change = null;
        var server = ServerOf(leader)!;
        Hosts[leader].Post(() => change = server.Replica.ChangeMembershipAsync(changes));
        Sleep(TimeSpan.Zero);
        return change!;
    }

    /// <summary>
    /// Asks the leader for a change of membership, and retries until the committed configuration is as expected.
    /// </summary>
    public void Change(Func<Configuration, bool> isDone, params MemberChange[] changes)
    {
        for (var end = World.Now + (2 * _patience); World.Now < end; Sleep(100))
        {
            var leaders = Enumerable.Range(0, Servers).Where(Leads).ToArray();
            if (leaders.Length == 0)
                continue;
            var leader = leaders.MaxBy(server => RaftOf(server)!.Term);
            var raft = RaftOf(leader)!;
            var committed = raft.ConfigurationAt(raft.CommitIndex);
            if (!committed.IsJoint && isDone(committed))
                return;
            var change = BeginChange(leader, changes);
            IsWithin(ElectionTimeout, () => change.IsCompleted);
        }

        Fail($"no change to {string.Join(", ", changes)}");
    }

    /// <summary>Asks a server to hand over its leadership.</summary>
    public Task<TransferStatus> BeginTransfer(int leader, int target)
    {
        Task<TransferStatus>? transfer = null;
        var server = ServerOf(leader)!;
        Hosts[leader].Post(() => transfer = server.Replica.TransferAsync(new NodeId(target + 1)));
        Sleep(TimeSpan.Zero);
        return transfer!;
    }

    /// <summary>Asks a server to hand over its leadership, and waits for the answer.</summary>
    public TransferStatus Transfer(int leader, int target)
    {
        var transfer = BeginTransfer(leader, target);
        Await("the end of the transfer", () => transfer.IsCompleted, _patience);
        return transfer.Result;
    }

    /// <summary>Reads several keys, and returns their values separated by spaces.</summary>
    public string GetEach(KvClient client, params ReadOnlySpan<string> keys)
    {
        var values = new List<string?>();
        foreach (var key in keys)
            values.Add(Get(client, key));
        return string.Join(' ', values);
    }

    protected override void WriteAndReadBack()
    {
        var (client, value) = (NewClient(), FreshValue());
        Put(client, "fresh", value);
        Assert.Equal(value, Get(client, "fresh"));
        RequireLinearizable(_history.ToHistory());
    }

    private Clerk Open(NodePlatform platform) => new(platform, ClerkOptionsOf(_cluster.Addresses, Observe()));

    private HistoryObserver Observe()
    {
        var observer = new HistoryObserver(_history, _clock, _revisions, World.Scheduler, ++_clients);
        _observers.Add(observer);
        return observer;
    }
}
