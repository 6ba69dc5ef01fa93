using System.Runtime.ExceptionServices;
using System.Text;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Sim.Clients;

/// <summary>
/// A user's program on a host. It starts its node as the manual shows, with the default options. Unlike a
/// <see cref="Machine"/>, most such programs have no host that could add a protection.
/// </summary>
internal sealed class EmbeddedProgram
{
    public const int SmallHeapBytes = 1 << 20;
    public const long LargeHeapBytes = 1 << 30;

    /// <summary>The service that proposes its request to a group.</summary>
    public static readonly ServiceId Service = new(ServiceId.FirstFree);

    private readonly EmbeddedSettings _settings;
    private readonly Configuration _founders;
    private readonly SortedDictionary<GroupId, Replica<string?>> _replicas = [];
    private readonly IDecisions _delays;
    private readonly EmbeddedGroups _checks;
    private readonly KvOptions _store;

    // The asynchronous machines of the last start. Each leaves its state to the next one, whatever the directory is.
    private readonly Dictionary<GroupId, SlowMachine<string?>> _slow = [];
    private RaftNode? _node;
    private MemoryBudget? _budget;
    private bool _isInstalled;

    public EmbeddedProgram(
        SimWorld world, EmbeddedSettings settings, Member self, Configuration founders, EmbeddedGroups checks,
        KvOptions store)
    {
        _store = store;
        _checks = checks;
        _settings = settings;
        _founders = founders;
        _delays = world.Decisions.Stream(Lanes.Cluster.MachineDelays);
        Self = self;
        IsOlder = settings.BeginsOlder;
        var first = settings.Entry == EmbeddedEntry.GroupsWithoutFirst ? 1 : 0;
        Groups = [.. Enumerable.Range(first, settings.Groups).Select(group => new GroupId(group))];
        Host = world.AddNode(self.Address, Boot);
        Host.Start();
    }

    public Member Self { get; }

    public SimNode Host { get; }

    /// <summary>The groups that each start runs, in that order.</summary>
    public List<GroupId> Groups { get; }

    /// <summary>The name of the data directory. A new name is an empty directory.</summary>
    public string Directory { get; set; } = Subdirectory.Root;

    /// <summary>Whether the next start is the one that the operator has asked to found the groups.</summary>
    public bool Inits { get; set; }

    public bool IsOlder { get; set; }

    /// <summary>The application's own objects. Each start builds them again.</summary>
    public long CacheBytes { get; set; }

    /// <summary>The heap beside a cache. A store's values are real, so it gets a small one to outgrow.</summary>
    public long HeapBytes => _settings is { Ending: EmbeddedEnding.OutgrownHeap, Entry: EmbeddedEntry.Store }
        ? SmallHeapBytes
        : LargeHeapBytes;

    /// <summary>The cache, and the memory of the node.</summary>
    public long LiveBytes => CacheBytes + _budget!.UnmovableBytes;

    /// <summary>Whether the asynchronous machines must wait before they change their state.</summary>
    public bool IsMachineDiskFull { get; set; }

    /// <summary>Whether a host starts the groups. It always runs all of them, in their order.</summary>
    public bool IsHosted => _settings.Entry == EmbeddedEntry.HostedGroups;

    /// <summary>The node; null until all its groups have started, and after its process has ended.</summary>
    public RaftNode? Node => _node is { Loop.IsStopped: false } ? _node : null;

    /// <summary>The store of the last start, if the program embeds one.</summary>
    public KvServer? Store { get; private set; }

    private ProtocolVersions Versions =>
        ProtocolVersions.Supported with { Newest = IsOlder ? Machine.LastProtocol : Machine.NewestProtocol };

    /// <summary>The data directory, for the process that runs now.</summary>
    public IDisk OpenDirectory() => new Subdirectory(Host.Platform!.Disk, Directory, () => Task.CompletedTask);

    /// <summary>Ends the process, and leaves the host up for an operator's command.</summary>
    public void Stop() => Restart(isInstalled: false);

    /// <summary>Ends the process, and starts the program.</summary>
    public void Start() => Restart(isInstalled: true);

    /// <summary>Starts a group of the running node. Call it on the node's loop.</summary>
    public Task StartGroupAsync(GroupId group) => StartGroupAsync(_node!, group);

    /// <summary>Reads a key linearizably. Call it on the node's loop.</summary>
    public async Task<(bool IsAnswered, string? Value)> ReadAsync(GroupId group, string key)
    {
        if (Store is { } store)
        {
            if ((await store.Replica.ReadAsync()).Status != ReadStatus.Ready)
                return (false, null);
            return (true, store.StateMachine.Read(key) is { } bytes ? Encoding.UTF8.GetString(bytes.Span) : null);
        }

        var (outcome, value) = await _replicas[group].QueryAsync(Encoding.UTF8.GetBytes(key));
        return (outcome.Status == ReadStatus.Ready, value);
    }

    /// <summary>Submits a command, as the program's own code does. Call it on the node's loop.</summary>
    public async Task<ProposalStatus> SubmitAsync(GroupId group, ReadOnlyMemory<byte> command) =>
        (await _replicas[group].SubmitAsync(command)).Status;

    private void Restart(bool isInstalled)
    {
        _isInstalled = isInstalled;
        Host.Exit();
        Host.Start();
    }

    // async void, so that an exception fails the seed.
    private async void Boot(NodePlatform platform)
    {
        if (!_isInstalled)
            return;
        platform = platform with { Disk = OpenDirectory() };
        if (_settings.Ending == EmbeddedEnding.Users)
            platform = platform with { Network = new NamedPeers(platform.Network, IsMember, host => host) };
        if (_settings.Ending == EmbeddedEnding.SmallHeap)
            platform = platform with { Memory = new MemoryBudget(SmallHeapBytes) };
        if (_settings.Ending is EmbeddedEnding.FullHeap or EmbeddedEnding.OutgrownHeap)
            platform = WithCache(platform);
        _node = await (_settings.Entry is EmbeddedEntry.Store or EmbeddedEntry.Class ? StartStoreAsync(platform)
            : IsHosted ? StartHostedAsync(platform)
            : StartNodeAsync(platform));
        Inits = false;
    }

    private NodePlatform WithCache(NodePlatform platform)
    {
        _budget = new MemoryBudget(HeapBytes, () => LiveBytes);
        return platform with { Memory = _budget, LiveHeapBytes = _ => LiveBytes };
    }

    private bool IsMember(string address) => _founders.Members.Any(member => member.Address == address);

    private ReplicaOptions ReplicaOptions() => new()
    {
        Raft = new RaftOptions { Id = Self.Id },
        FirstStart = Inits || _settings.KeepsFounds ? FirstStart.Founds(_founders) : FirstStart.Refused,
    };

    private KvServerOptions ServerOptions() => new()
    {
        ClusterId = SimCluster.ClusterId,
        Address = Self.Address,
        Replica = ReplicaOptions(),
        Versions = Versions,
        KeyValue = _store,
    };

    private async Task<RaftNode> StartHostedAsync(NodePlatform platform)
    {
        var server = ServerOptions() with { Replica = ReplicaOptions() with { FirstStart = FirstStart.Refused } };
        var options = new StoreNodeOptions(server, Directory, ExceptionDispatchInfo.Throw)
        {
            Members = _founders.Members,
            MachineGroups = _settings.Groups,
            IsHosted = true,
        };
        if (Inits && !NewStorage.HasData(await platform.Disk.ListAsync()))
            await options.FoundAsync(Self.Id, _founders, platform.Disk);
        // An asynchronous machine restores its state later than its replica says so. Only reads can compare it.
        var observers = new Dictionary<GroupId, EmbeddedGroups.Observer>();
        var machines = new GroupMachines<string?>(CreateSlow)
        {
            Observer = group => observers[group] = _checks.Observe(Directory, group, () => default),
            Started = (group, replica) => observers[group].Begin(replica.Raft),
        };
        var hosted = await MachineNode<string?>.StartAsync(options, machines, platform);
        foreach (var (number, replica) in hosted.Replicas.Index())
            _replicas[new GroupId(number)] = replica;
        hosted.Node.Serve(Service, ProposeAsync);
        return hosted.Node;
    }

    private AsyncMachine<string?> CreateSlow(GroupId group, NodePlatform platform)
    {
        _slow[group] = new(_slow.GetValueOrDefault(group), () => new TextTable(), platform, DrawDelay)
        {
            IsDiskFull = () => IsMachineDiskFull,
        };
        return new AsyncMachine<string?>(_slow[group], platform);

        TimeSpan DrawDelay() =>
            SlowMachine<string?>.DrawDelay(_delays, callsPerLongOne: 30, longest: TimeSpan.FromSeconds(1));
    }

    private async Task<RaftNode> StartStoreAsync(NodePlatform platform)
    {
        var options = ServerOptions();
        EmbeddedGroups.Observer? observer = null;
        Store = await KvServer.StartAsync(
            options, platform,
            machine => observer = _checks.Observe(Directory, GroupId.First, () => ReplicaState.Of(machine)));
        observer!.Begin(Store.Replica.Raft);
        // Only the first member has the etcd API. These are its services, without the web server.
        if (_settings.Ending == EmbeddedEnding.Users && Self.Id.Value == 1)
        {
            var hasher = new QuickHasher(platform, platform.Entropy.NextUInt64);
            _ = new EtcdServices(Store, options, platform, EtcdLimits.Default, hasher);
        }

        return Store.Node;
    }

    private async Task<RaftNode> StartNodeAsync(NodePlatform platform)
    {
        _replicas.Clear();
        var node = new RaftNode(
            new() { ClusterId = SimCluster.ClusterId, Id = Self.Id, Address = Self.Address, Versions = Versions },
            platform);
        foreach (var group in Groups)
            await StartGroupAsync(node, group);
        node.Serve(Service, ProposeAsync);
        return node;
    }

    private async Task StartGroupAsync(RaftNode node, GroupId group)
    {
        var table = new TextTable();
        var observer = _checks.Observe(Directory, group, () => table.Hash);
        _replicas[group] = await node.StartGroupAsync(group, ReplicaOptions(), table, observer);
        observer.Begin(_replicas[group].Raft);
    }

    private async Task<ReadOnlyMemory<byte>> ProposeAsync(GroupId group, ReadOnlyMemory<byte> request)
    {
        var replica = _replicas[group];
        return new[] { (byte)(await (IsHosted ? replica.SubmitAsync(request) : replica.ProposeAsync(request))).Status };
    }
}
