using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// The machines of a seed, and the cluster that they form. A restore or a recovery replaces that cluster with another
/// one on the same machines.
/// </summary>
internal sealed class SimCluster
{
    public const string ClusterId = "sim";

    private const int MaxAddedServers = 6;
    private const int MachinesOfOperator = 5;

    private readonly SimWorld _world;
    private readonly SeedConfiguration _configuration;
    private readonly Dictionary<ulong, KnownCluster> _clusters = [];
    private readonly List<Machine> _machines = [];
    private readonly List<SimNode> _hosts = [];
    private readonly List<Func<KvServerOptions, KvServerOptions>> _changesOfOptions = [];
    private TurnLengths? _turnLengths;

    /// <summary>Adds the machines. Unless an operator founds the cluster, they do so when their hosts start.</summary>
    public SimCluster(SimWorld world, SeedConfiguration configuration)
    {
        _world = world;
        _configuration = configuration;
        Waits = new WaitMonitor(world, this);
        Current = NewCluster("the first cluster", configuration.Shards);
        while (_machines.Count < (configuration.Operator is null ? configuration.Nodes : MachinesOfOperator))
            AddMachine();
        // A grown store needs all these, and a spare one.
        if (configuration.Operator is { Grows: true })
            AddMachine();
        // A further node joins an uneven one.
        if (configuration.Operator is { IsUneven: true })
            AddMachine();
        Current.Nodes.AddRange(_machines.Take(configuration.Nodes));
        if (configuration.Operator is not null)
            return;

        var founders = configuration is { Shards: > 0, Operations.ShardFounders: var count }
            ? _machines.Take(count).ToList()
            : _machines;
        var founding = FirstStart.Founds(new Configuration(founders.Select(machine => machine.Member)));
        foreach (var machine in _machines)
            Install(machine, founders.Contains(machine) ? founding : FirstStart.Joins);
        SideGroups =
        [
            .. Enumerable.Range(1, configuration.SideGroups).Select(id => new SideGroup(
                world, configuration, new KnownGroup(world, Current, new GroupId(id), Situations), founding)),
        ];
        foreach (var side in SideGroups)
            Announce(side.Group, Current);
    }

    /// <summary>Occurs when the server of a shard or of a side group has started.</summary>
    public event Action<Machine, KvServer>? FurtherServerStarted;

    /// <summary>Occurs on a host's loop when its server has started. Gives its position among the hosts.</summary>
    public event Action<int, KvServer, KvServerOptions, NodePlatform>? ServerStarted;

    /// <summary>Occurs before a machine of <see cref="AddServer"/> starts.</summary>
    public event Action<Machine>? MachineAdded;

    /// <summary>Occurs when a server begins to lead the first group.</summary>
    public event Action<Machine>? Elected;

    /// <summary>Occurs when a leader of the first group commits for the first time in its term.</summary>
    public event Action<Machine>? Commits;

    /// <summary>The cluster that the clients use.</summary>
    public KnownCluster Current { get; set; }

    /// <summary>The checks over the servers of the first group.</summary>
    public ClusterChecks Checks => Current.Groups[0].Checks;

    public Situations Situations { get; } = new();

    public ClientProxies Proxies { get; } = new();

    /// <summary>Follows the waits of the servers, once it is started.</summary>
    public WaitMonitor Waits { get; }

    /// <summary>Other stores on the same nodes.</summary>
    public IReadOnlyList<SideGroup> SideGroups { get; } = [];

    /// <summary>The groups of the current cluster, and the side groups.</summary>
    public IEnumerable<KnownGroup> Groups => Current.Groups.Concat(SideGroups.Select(side => side.Group));

    /// <summary>The machines for nodes. Faults hit these.</summary>
    public IReadOnlyList<Machine> Machines => _machines;

    /// <summary>The machines whose servers believe that they lead the first group.</summary>
    public IEnumerable<Machine> Leaders => _machines.Where((_, host) => Leads(ServerOn(host)));

    /// <summary>The hosts of the <see cref="Machines"/>.</summary>
    public IReadOnlyList<SimNode> Hosts => _hosts;

    /// <summary>The machine on which a node of another cluster runs; null: none.</summary>
    public Machine? Lent { get; set; }

    /// <summary>The end of the latest stretch in which the clients begin no operation.</summary>
    public TimeSpan ClientsPauseUntil { get; set; }

    public bool DoClientsPause => _world.Now < ClientsPauseUntil;

    /// <summary>The addresses that clients get.</summary>
    public IReadOnlyList<string> Addresses => [.. _machines.Where(one => one != Lent).Select(one => one.Address)];

    /// <summary>The longest election time-out that a machine has at present.</summary>
    public TimeSpan LongestTimeout => _configuration.VariesOptions
        ? _machines.Max(machine => machine.Options.Replica.Raft.ElectionTimeout)
        : _configuration.ElectionTimeout;

    /// <summary>The size of the snapshots on the machine that has the most.</summary>
    public long SnapshotBytes => _machines.Max(machine => machine.Disk.Volume.Files.Values
        .Where(file => file.Name.Contains("snapshot-", StringComparison.Ordinal)).Sum(file => file.Length));

    /// <summary>Changes the options of each server that starts from now on, after all earlier changes.</summary>
    public void Configure(Func<KvServerOptions, KvServerOptions> change) => _changesOfOptions.Add(change);

    /// <summary>Creates the checks for a cluster. It gets the clients when it becomes <see cref="Current"/>.</summary>
    public KnownCluster NewCluster(string name, int shards)
    {
        var cluster = new KnownCluster(_world, name, shards, _clusters, Situations);
        cluster.Groups[0].Checks.Elected += _ => Raise(Elected, cluster);
        cluster.Groups[0].Checks.Commits += _ => Raise(Commits, cluster);
        foreach (var group in cluster.Groups.Skip(1))
            Announce(group, cluster);
        return cluster;
    }

    /// <summary>Creates a machine that no fault hits and no client knows.</summary>
    public Machine NewMachine(string address, int id)
    {
        var isOlder = (_configuration.Raft.OlderServers >> id & 1) == 1;
        var machine = new Machine(_world, address, id, OptionsOf)
        {
            Protocol = _configuration.Operator?.FirstProtocol
                ?? (isOlder ? Machine.LastProtocol : Machine.NewestProtocol),
            LiveHeapBytes = _configuration.ClusterFaults.FullHeapEvery > TimeSpan.Zero ? 0 : null,
            IsMonitored = _configuration.Inspects,
            RestartPause = _configuration.ElectionTimeout * (_configuration.Operator is null ? 3 : 1),
        };
        if (_configuration.HasRightDate())
            machine.Host.Time.Epoch = new DateTimeOffset(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);
        machine.Host.DiskFaults.MeanLatency = _configuration.Faults.FlushLatency;
        machine.Host.DiskFaults.FollowsWindows = _configuration.HeldFileEvery > TimeSpan.Zero;
        (_turnLengths ??= new(_world)).Add(machine);
        machine.Serving += (node, _) =>
        {
            if (_configuration.VariesOptions)
                TraceOptions(node.Options);
        };
        return machine;
    }

    /// <summary>The server of the first group on a machine; null if none of the current cluster runs there.</summary>
    /// <param name="host">The position in <see cref="Machines"/>.</param>
    public KvServer? ServerOn(int host) =>
        _machines[host].Server is { } server && Current.Groups[0].Has(server) ? server : null;

    /// <summary>The running servers of all <see cref="Groups"/> on a machine.</summary>
    public IEnumerable<KvServer> ServersOn(int host) => ServerOn(host) is null
        ? []
        : KnownCluster.ServersOf(_machines[host]).Concat(SideGroups.SelectMany(side => side.ServersOn(host)));

    /// <summary>The running servers of one of the <see cref="Groups"/>.</summary>
    public IEnumerable<KvServer> ServersOf(KnownGroup group) => Enumerable.Range(0, _machines.Count)
        .SelectMany(ServersOn).Where(server => server.Group == group.Id && !server.Replica.IsStopped);

    /// <summary>The machine of a running server.</summary>
    public Machine MachineOf(KvServer server) => _machines.First(machine => machine.Server?.Node == server.Node);

    /// <summary>Returns a machine whose server believes it leads, or null. There may be several.</summary>
    public Machine? Leader(IDecisions choose)
    {
        Machine[] leaders = [.. Leaders];
        return leaders.Length == 0 ? null : leaders[choose.Choose("leader", leaders.Length)];
    }

    /// <summary>Starts a new server, which waits to be added to the cluster.</summary>
    /// <returns>The server; null when all hosts are in use.</returns>
    public Member? AddServer()
    {
        if (_machines.Count == _configuration.Nodes + MaxAddedServers)
            return null;
        var machine = AddMachine();
        Current.Nodes.Add(machine);
        Install(machine, FirstStart.Joins);
        MachineAdded?.Invoke(machine);
        machine.Host.Start();
        return machine.Member with { Role = MemberRole.Learner };
    }

    /// <summary>Asks a leader for a change of members, and does not wait for the answer.</summary>
    public void ChangeMembership(Machine leader, IReadOnlyList<MemberChange> changes)
    {
        var replica = leader.Server!.Replica;
        _world.Scheduler.Record(
            null, TraceKind.Membership, leader.Id, changes.Count,
            $"{replica.Raft.Id}: {string.Join(", ", changes.Select(each => $"{each.Kind} {each.Id}"))}");
        leader.Host.Post(() => _ = replica.ChangeMembershipAsync(changes));
    }

    /// <summary>Takes the links between a server and the other servers down or up.</summary>
    /// <param name="server">The server.</param>
    /// <param name="isUp">Whether the links work from now on.</param>
    /// <param name="kept">A server that stays connected, or null.</param>
    public void SetLinks(SimNode server, bool isUp, SimNode? kept = null)
    {
        foreach (var other in _hosts.Where(host => host != server && host != kept))
        {
            _world.Network.Link(server.Index, other.Index).IsUp = isUp;
            _world.Network.Link(other.Index, server.Index).IsUp = isUp;
        }

        _world.Scheduler.Record(null, TraceKind.CutOff, server.Index, isUp ? 1 : 0,
            $"{server} is {(isUp ? "back" : kept is null ? "cut off" : $"cut off, but from {kept}")}");
    }

    /// <summary>Connects a server again after <see cref="SetLinks"/> has cut it off.</summary>
    public void Reconnect(SimNode server, SimNode? kept = null)
    {
        SetLinks(server, isUp: true, kept);
        // The old connections have lost bytes, and would be blocked until both ends give them up.
        foreach (var other in _hosts.Where(host => host != kept))
            _world.Network.BreakConnections(server.Index, other.Index);
    }

    /// <summary>Describes how each leader sees its followers.</summary>
    public string DescribeFollowers() => string.Join("; ", Enumerable.Range(0, _machines.Count)
        .SelectMany(ServersOn).Where(Leads).Select(leader => FollowerText.Of(leader.Replica.Raft)));

    private static bool Leads(KvServer? server) => server is { Replica: { IsStopped: false, Raft.Role: Role.Leader } };

    /// <summary>Reports an event of the server whose turn it is, unless that belongs to another cluster.</summary>
    private void Raise(Action<Machine>? handlers, KnownCluster cluster)
    {
        var machine = _machines.Find(each => each.Host.Index == _world.Scheduler.Current?.Index);
        if (cluster == Current && machine is not null)
            handlers?.Invoke(machine);
    }

    private void Announce(KnownGroup group, KnownCluster cluster) =>
        group.ServerStarted += server => Raise(machine => FurtherServerStarted?.Invoke(machine, server), cluster);

    private Machine AddMachine()
    {
        var position = _machines.Count;
        var machine = NewMachine($"n{position + 1}", position + 1);
        machine.SideServers = () => SideGroups.SelectMany(side => side.ServersOn(position));
        machine.Serving += (node, platform) => OnServing(position, node, platform);
        machine.Host.DiskFaults.Reported += () =>
        {
            if (Machine.IsRefusedDeletion(machine.Host.DiskFaults.ReportedError))
                Situations.Reach(Situation.OldFileHeld);
            else if (Leads(machine.Server))
                Situations.Reach(Situation.DiskOfLeaderFails);
        };
        machine.Exits.MetFullDisk += () => Situations.Reach(Situation.SnapshotGivenUpOnFullDisk);
        _machines.Add(machine);
        _hosts.Add(machine.Host);
        return machine;
    }

    private void Install(Machine machine, FirstStart firstStart)
    {
        machine.Configure = Current.Observe;
        machine.Install(Current.Shards, firstStart, Current.Nodes);
    }

    private void OnServing(int host, StoreNode node, NodePlatform platform)
    {
        if (_machines[host].Files.Names.Any(name => name.EndsWith("-changes", StringComparison.Ordinal)))
            Situations.Reach(Situation.StartFromChanges);
        foreach (var side in SideGroups)
            side.Serve(host, node, platform);
        ServerStarted?.Invoke(host, node.Server, node.Options, platform);
    }

    private void TraceOptions(KvServerOptions options)
    {
        // The text of a whole record would depend on the culture.
        var raft = options.Replica.Raft;
        _world.Scheduler.Record(
            _world.Scheduler.Current, TraceKind.Fault, 0, 0,
            $"has ElectionTimeout {Seconds.Duration(raft.ElectionTimeout)}, PreVote {raft.PreVote}, "
            + $"CheckQuorum {raft.CheckQuorum}, LeaseReads {raft.LeaseReads}, "
            + $"MaxRequestsInFlight {options.Rpc.MaxRequestsInFlight}");
    }

    private KvServerOptions OptionsOf(Machine machine)
    {
        var options = ServerOptions.Of(_configuration, machine.Member, FirstStart.Refused, MemoryOf(machine));
        if (_configuration.VariesOptions)
        {
            // Each start has a stream of its own, so its options are the same whenever somebody asks for them.
            var start = Lanes.Cluster.OwnOptions[machine.Host.Index].Incident(machine.Host.Generation);
            options = new OwnOptions(_configuration, _world.Decisions.Stream(start)).Draw(options);
        }

        options = options with { Versions = ProtocolVersions.Supported with { Newest = machine.Protocol } };
        options = _changesOfOptions.Aggregate(options, (old, change) => change(old));
        return _configuration.FloodEvery > TimeSpan.Zero ? ServerOptions.WithSmallPort(options) : options;
    }

    /// <summary>Gives each server room for another number of bytes, so that their values in memory differ.</summary>
    private ValueMemory? MemoryOf(Machine machine)
    {
        if (_configuration.Storage.ValuesOnDisk == 0)
            return null;
        // As in most real nodes, the memory is ample. A start then leaves the values in its snapshot for a while.
        if ((_configuration.Storage.ValuesOnDisk >> machine.Id & 1) == 0)
            return new ValueMemory(long.MaxValue, CreateScratchFile, smallestBytes: 1) { Sizes = _configuration.Sizes };
        if (_configuration.Storage.MemoryPressureEvery == TimeSpan.Zero)
            return new ValueMemory(30 * machine.Id, CreateScratchFile, smallestBytes: 1);
        return new ValueMemory(long.MaxValue, CreateScratchFile, smallestBytes: 1)
        {
            // Not the node's account, which would refuse all work at such a limit.
            Account = new MemoryAccount(limitBytes: 400 * machine.Id),
            Sizes = _configuration.Sizes,
        };

        IScratchFile CreateScratchFile()
        {
            Situations.Reach(Situation.ValuesOnDisk);
            return machine.Disk.CreateScratchFile();
        }
    }
}
