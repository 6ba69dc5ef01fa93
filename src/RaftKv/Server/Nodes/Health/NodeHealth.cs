using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// The one health check of a node, for all its ports and for its status. Use it on the loop only; other threads use a
/// <see cref="HealthProbe"/>.
/// </summary>
/// <remarks>
/// It runs the node's rules, a <see cref="DiskProbe"/>, and a <see cref="ReplicaHealth"/> for each group. A
/// <see cref="HealthCheck"/> limits how often each probe runs, and how long a caller waits for it.
/// </remarks>
internal sealed class NodeHealth : IDisposable
{
    /// <summary>The name of the check that fails while a port refuses connections.</summary>
    public const string Ports = "ports";

    /// <summary>The name of the check that fails while others refuse the node's certificate.</summary>
    public const string Certificates = "certificate";

    /// <summary>The fault of a store that refuses writes for its quota or memory.</summary>
    public const string StoreIsFull =
        "the store is full: keys and history have reached the quota or filled the memory; delete keys";

    private const string DisksAreFull =
        "the store is full: no majority of its voters has disk space for more data; enlarge the disks, or delete keys";

    private readonly RaftNode _node;
    private readonly DiskProbe _probe;
    private readonly HealthCheck _disk;
    private readonly List<(string Check, Func<string?> Fault)> _rules = [];
    private readonly HashSet<string> _sharedChecks = [];
    private readonly List<Func<string?>> _warnings = [];
    private readonly List<Func<string?>> _voterRules = [];
    private Dictionary<IReplica, ReplicaHealth> _replicas = [];

    public NodeHealth(RaftNode node)
    {
        (_node, _probe) = (node, new DiskProbe(node.Platform.Disk));
        _disk = new HealthCheck(node.Time, "a flush has not ended", _probe.RunAsync);
        AddWarning(() => Certificate()?.Warning(node.Time.GetUtcNow()));
        AddWarning(() => DiskFault is null ? Space.Own.Problem : null);
        Add("address", () => WrongOwnAddress() ?? WrongOtherAddress());
        Add(Certificates, () => Certificate()?.Fault(node.Time.GetUtcNow()));
        Add(Ports, () => node.Rpc.Accepted.RecentRefusal is { } reason
            ? $"{node.Options.Address} refuses connections: {reason}; let each program share one client"
            : null);
    }

    /// <summary>How long a check waits for other members: a second, or an election timeout if that is more.</summary>
    public TimeSpan LongestWait { get; private set; } = HealthCheck.Timeout;

    /// <summary>The longest time that <see cref="CheckAsync"/> takes on a loop that runs.</summary>
    public TimeSpan LongestCheck => 2 * LongestWait;

    /// <summary>Returns the first certificate to expire; <see langword="null"/> without TLS.</summary>
    public Func<CertificateExpiry?> Certificate { get; set; } = static () => null;

    /// <summary>Returns the alarms that are raised. Any thread may call it.</summary>
    public Func<IReadOnlyList<KvAlarm>> Alarms { get; set; } = static () => [];

    /// <summary>The number of stores that refuse writes for their quota or memory, without an alarm.</summary>
    public int FullStores { get; set; }

    /// <summary>The number of stores that refuse writes for their disks.</summary>
    public int StoresOnFullDisks { get; set; }

    /// <summary>Says why such a store is full; <see langword="null"/> if none is. Any thread may read it.</summary>
    public string? WhyStoreIsFull => StoresOnFullDisks > 0 ? WithAdvice(DisksAreFull)
        : FullStores > 0 ? WithAdvice(StoreIsFull)
        : null;

    /// <summary>The members that the node's options name.</summary>
    public IReadOnlyList<Member> Configured { get; set; } = [];

    /// <summary>The node's address, if that has changed since its start.</summary>
    public string? MovedTo { get; set; }

    /// <summary>Whether the node runs with etcd's flags, so that its operator uses etcdctl.</summary>
    public bool HasEtcdFlags { get; set; }

    /// <summary>Whether the node is ready only if this replica keeps up with its group.</summary>
    public Func<Raft, bool> Needs { get; set; } = static _ => true;

    /// <summary>See <see cref="ServerStatus.Faults"/>.</summary>
    public IReadOnlyList<string> Faults =>
    [
        .. _rules.Where(rule => !_sharedChecks.Contains(rule.Check)).Select(rule => rule.Fault())
            .Prepend(_node.Files.Loss).Append(DiskFault ?? _disk.Stall ?? WhyStoreIsFull).OfType<string>(),
        .. Alarms().DistinctBy(alarm => alarm.Kind).Select(alarm => $"{alarm.Refusal}"),
    ];

    /// <summary>See <see cref="ServerStatus.Warnings"/>.</summary>
    public IReadOnlyList<string> Warnings => [.. _warnings.Select(warning => warning()).OfType<string>()];

    /// <summary>Whether a group of this node has other members.</summary>
    public bool HasPeers => Rafts.Any(raft => raft.Configuration.Members.Any(member => member.Id != raft.Id));

    private DiskManager Space => _node.Space;

    private string? DiskFault => Space.Own.FaultOf(Needs);

    private IEnumerable<Raft> Rafts => _node.Groups.Select(group => _node.Find(group)!.Raft);

    /// <summary>Allows for the network of a group with this election timeout.</summary>
    public void AllowFor(TimeSpan electionTimeout)
    {
        if (electionTimeout > LongestWait)
            LongestWait = electionTimeout;
    }

    /// <summary>Adds a rule. Several rules may belong to one check.</summary>
    /// <param name="check">The name of the check.</param>
    /// <param name="fault">Returns what is wrong and what to do; <see langword="null"/> if all is well.</param>
    public void Add(string check, Func<string?> fault) => _rules.Add((check, fault));

    /// <summary>Adds a check for a problem of the whole cluster. <see cref="Faults"/> leaves it out.</summary>
    public void AddShared(string check, Func<string?> fault)
    {
        _sharedChecks.Add(check);
        Add(check, fault);
    }

    /// <summary>Adds a source of <see cref="Warnings"/>. It returns <see langword="null"/> if all is well.</summary>
    public void AddWarning(Func<string?> warning) => _warnings.Add(warning);

    /// <summary>Checks whether the node is ready for writes. Causes come before their effects.</summary>
    public async Task<HealthReport> CheckAsync()
    {
        if (_node.Files.Loss is { } loss)
            return new HealthReport([new("data", loss)]);
        var disk = _disk.RunAsync();
        var replicas = new List<(string? Data, string? Read, string? Commit)>();
        foreach (var check in NeededReplicas().ConvertAll(replica => replica.CheckAsync()))
            replicas.Add(await check);
        return new HealthReport(
        [
            First("data", replicas.Select(replica => replica.Data)),
            .. _rules.GroupBy(rule => rule.Check, rule => rule.Fault()).Select(JudgeRules),
            JudgeDisk(await disk),
            First("linearizable_read", replicas.Select(replica => replica.Read)),
            First("commit", replicas.Select(replica => replica.Commit)),
        ]);
    }

    /// <summary>Adds a rule that says why a rollout must not count on this voter.</summary>
    public void AddVoterRule(Func<string?> fault) => _voterRules.Add(fault);

    /// <summary>Like <see cref="CheckAsync"/>, but the node must also vote in one of its groups.</summary>
    public async Task<HealthReport> CheckVoterAsync()
    {
        var report = await CheckAsync();
        var problem = Rafts.Any(raft => raft.Configuration.IsVoter(raft.Id))
            ? _voterRules.Select(rule => rule()).FirstOrDefault(fault => fault is not null) ?? Space.RestartFault
            : "this node has no vote; add it to the cluster, or promote it if it is a learner";
        return new HealthReport([.. report.Results, new("voter", problem)]);
    }

    /// <inheritdoc/>
    public void Dispose() => _probe.Dispose();

    private static HealthResult First(string check, IEnumerable<string?> problems) =>
        new(check, problems.FirstOrDefault(problem => problem is not null));

    private static bool Differs(string stored, string configured) =>
        !stored.Equals(configured, StringComparison.OrdinalIgnoreCase);

    private HealthResult JudgeRules(IGrouping<string, string?> faults)
    {
        var result = First(faults.Key, faults);
        return result with { IsShared = result.Problem is not null && _sharedChecks.Contains(result.Check) };
    }

    /// <remarks>The probe's own file needs space, too, so its failure adds nothing to a lack of space.</remarks>
    private HealthResult JudgeDisk(string? problemOfProbe) => DiskFault is { } lack
        ? new("disk", lack) { IsShared = Space.IsFaultShared }
        : new("disk", problemOfProbe);

    /// <summary>Shards have no command to compact.</summary>
    private string WithAdvice(string problem) => _node.Options.NodesReturn ? problem : $"{problem} and compact";

    private List<ReplicaHealth> NeededReplicas()
    {
        List<ReplicaHealth> needed =
        [
            .. from id in _node.Groups
               let replica = _node.Find(id)!
               where Needs(replica.Raft)
               select _replicas.GetValueOrDefault(replica) ?? new ReplicaHealth(
                   _node.Options.Id, id, replica, _node.ChannelsOf(id), _node.Links, _node.Time, LongestWait),
        ];
        _replicas = needed.ToDictionary(health => health.Replica);
        return needed;
    }

    private string? WrongOwnAddress()
    {
        // With etcd's flags, only other members dial the address. A restore without flags stores etcd's default one.
        if (HasEtcdFlags && !HasPeers)
            return null;
        var (id, address) = (_node.Options.Id, MovedTo ?? _node.Options.Address);
        var known = Rafts.Select(raft => raft.Configuration.Find(raft.Id)?.Address)
            .FirstOrDefault(stored => stored is not null && Differs(stored, address));
        if (known is null)
            return null;
        return HasEtcdFlags
            ? $"the cluster knows this member at {known}, but --initial-advertise-peer-urls says {address}; correct "
                + "the flag, or run `etcdctl member update` with --peer-urls"
            : $"{WrongAddress(id, known, address)}. To listen at another address than others dial, use ListenAddress";
    }

    /// <summary>
    /// Finds another member whose address differs from the options. They may be outdated after a move, which matters
    /// only without a leader.
    /// </summary>
    private string? WrongOtherAddress() => (
        from raft in Rafts
        where raft.Leader == NodeId.None
        from member in Configured
        let stored = raft.Configuration.Find(member.Id)?.Address
        where stored is not null && Differs(stored, member.Address)
        select WrongAddress(member.Id, stored, member.Address)).FirstOrDefault();

    private static string WrongAddress(NodeId id, string stored, string configured) =>
        $"the cluster knows {id.Name} at {stored}, but the options say {configured}; correct the options, or run "
        + $"`client member move {id.Value} {configured}` while a majority is at its known addresses";
}
