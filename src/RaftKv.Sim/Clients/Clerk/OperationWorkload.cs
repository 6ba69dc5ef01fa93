using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Workload;

/// <summary>
/// Clients that call every operation of the Clerk, on the first group, on side groups and on shards. The model checks
/// each answer when it arrives.
/// </summary>
internal sealed class OperationWorkload : IWorkload
{
    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly SeedConfiguration _configuration;
    private readonly OperationSettings _settings;
    private readonly Deadlines _deadlines;
    private readonly WaitingRequests _watches;
    private readonly TallyService? _tally;
    private readonly List<StoreClient> _clients = [];
    private readonly OrderedDictionary<GroupId, CheckedStore> _stores = [];
    private readonly Dictionary<GroupId, StoreOracle> _oracles = [];
    private readonly List<LockOperations> _locks = [];
    private bool _isClosing;

    public OperationWorkload(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    {
        (_world, _cluster, _configuration, _settings) = (world, cluster, configuration, configuration.Operations!);
        (_deadlines, _watches) = (new(world, cluster, configuration), new(world, configuration.ElectionTimeout));
        _tally = _settings.HasTally ? new TallyService(world, cluster, configuration.Nodes) : null;
        AddStore(GroupId.First, firstClient: 1, cluster.Sides.Count > 0 ? 1 : configuration.Workload.Clerks, null);
        cluster.Configure = _settings.Configure;
        cluster.Applied += _oracles[GroupId.First].Applied;
        foreach (var side in cluster.Sides)
        {
            // GroupLines tells the group by the name of the client.
            var moves = side is SideShards shards
                ? AddStore(side.Group, firstClient: 81, clients: 2, shards)
                : AddStore(side.Group, 90 + side.Group.Value, clients: 1, null);
            side.Applied += (group, index, command, result) =>
            {
                if (_oracles.TryGetValue(group, out var oracle))
                    oracle.Applied(index, command, result);
                else
                    moves.Applied(index, command, result);
            };
        }
    }

    public IEnumerable<string> Waiting => _clients.SelectMany(client => client.Waiting).Concat(Chores);

    public bool IsDone { get; private set; }

    /// <summary>Lines of waiters hold their locks in turn, and the last lease may have its default time.</summary>
    public TimeSpan LongestPause => TimeSpan.FromSeconds(20) + (_configuration.ElectionTimeout * 100);

    /// <summary>The remaining background work of the leaders.</summary>
    private IEnumerable<string> Chores => _stores.Values.SelectMany(store => store.Oracles).SelectMany(oracle =>
        oracle.Leases.Keys.Select(lease => $"the end of lease {lease:x}")
            .Concat(oracle.HasTooMuchHistory ? ["the compaction of a history that exceeds its budget"] : []));

    public void Start()
    {
        _clients.ForEach(client => client.Start());
        _world.After(_configuration.Faults.Duration, () => _clients.ForEach(client => client.Stop()));
        Inspect();
    }

    public Func<bool> Visit(string name)
    {
        var open = _stores.Count;
        foreach (var (group, store) in _stores)
        {
            var host = group == GroupId.First ? name : $"{name}{group.Value}";
            var client = new StoreClient(_world, _cluster, _configuration, host, 100 + _clients.Count)
            {
                Store = store,
                Group = group,
            };
            _clients.Add(client);
            client.Start();
            client.Run(AuditAsync);
        }

        return () => open == 0;

        async Task AuditAsync(Job job)
        {
            var sessions = job.Store.Oracle.Sessions.Count;
            try
            {
                await job.ExecuteAsync(KvRequest.Put("fresh", default));
            }
            catch (ClerkException failure) when (failure is KvRejectedException or ClerkOutcomeUnknownException)
            {
                // The store may be full, and a short session may expire.
            }

            if (job.Store.IsSharded)
                await ShardOperations.WaitAsync(job);
            await KeyOperations.ReadPagesAsync(job, new KvScan(), int.MaxValue);
            await StoreClient.CloseAsync(job);
            job.Require(
                !_deadlines.IsFaultFree || job.Client.Group != GroupId.First || _deadlines.ElectedAt > job.Began
                    || job.Store.Oracle.Sessions.Count == sessions,
                "a method does what it says", "a disposed Clerk has not closed its session");
            open--;
        }
    }

    public void Judge()
    {
        foreach (var store in _stores.Values)
            store.Judge();
        if (_cluster.Leader(_world.Choose) is { } leader && _cluster.Unsettled() is null)
            ServerMetrics.Check(leader, _oracles[GroupId.First]);
        if (_tally?.Violation is var (property, details))
            _oracles[GroupId.First].Fail(property, details);
    }

    public SeedResult Complete(SeedResult result) => result with
    {
        Operations = _clients.Sum(client => client.Calls),
        UnknownOperations = _stores.Values.Sum(store => store.UnknownOutcomes),
    };

    private ShardOperations AddStore(GroupId group, int firstClient, int clients, SideShards? shards)
    {
        var store = new CheckedStore(_world, _configuration, shards is null ? 0 : _configuration.Shards);
        _stores[group] = store;
        foreach (var (shard, oracle) in store.Oracles.Index())
            _oracles[shards is null ? group : ShardMap.GroupOf(group, shard + 1)] = oracle;
        var moves = new ShardOperations(_cluster, _configuration, shards);
        var operations = Operations(store, group == GroupId.First ? _deadlines : null, moves);
        _clients.AddRange(Enumerable.Range(firstClient, clients).Select(number =>
            new StoreClient(_world, _cluster, _configuration, $"c{number}", number)
            {
                Store = store,
                Group = group,
                Operations = operations,
            }));
        return moves;
    }

    /// <summary>Every operation with its weight. A sharded store gets few leases and locks: it refuses them.</summary>
    private (int, Func<Job, Task>)[] Operations(CheckedStore store, Deadlines? deadlines, ShardOperations shards)
    {
        var (watches, leases) = (new WatchOperations(deadlines), new LeaseOperations());
        var locks = new LockOperations(store.Oracle, deadlines);
        var servers = new AdministrationOperations(_cluster, _configuration, deadlines);
        var (plain, moves) = store.IsSharded ? (0, 3) : (1, 0);
        var (lease, administration) = (_settings.Leases * plain, _settings.Administration);
        _locks.Add(locks);
        return
        [
            (8, KeyOperations.GetAsync), (12, KeyOperations.ReadAsync), (10, KeyOperations.ScanAsync),
            (24, KeyOperations.WriteAsync), (10, KeyOperations.PutAsync), (8, KeyOperations.DeleteAsync),
            (6, KeyOperations.SwapAsync), (18, KeyOperations.TransactAsync), (3, KeyOperations.MisuseAsync),
            (_settings.Keys > 100 ? 12 : 2, job => KeyOperations.FillAsync(job, _settings.Keys)),
            (1, job => job.Client.ReconnectAsync(job)), (3, KeyOperations.CallFromElsewhereAsync),
            (6 * _settings.Past, KeyOperations.ScanPastAsync), (_settings.Past, KeyOperations.CompactAsync),
            (4 * _settings.Watches, watches.PollAsync), (3 * _settings.Watches, watches.StreamAsync),
            (1 + (3 * lease), leases.GrantAsync), (lease, leases.KeepAsync),
            (lease + (3 * plain * _settings.Locks), LeaseOperations.RevokeAsync),
            (2 * lease, LeaseOperations.ReadAsync), (store.IsSharded ? 1 : 20 * _settings.Locks, locks.LockAsync),
            (2 * administration, servers.TransferAsync), (2 * administration, servers.GetMembersAsync),
            (3 * administration, servers.GetStatusAsync), (2 * administration, servers.ReadSnapshotAsync),
            (administration, servers.IntrudeAsync), (administration + moves, shards.ReadAsync),
            (deadlines is not null && _settings.ChangesMembers ? 5 : 0, servers.ChangeMembersAsync),
            (moves, shards.JoinAsync), (moves, shards.LeaveAsync), (2 * moves, shards.MoveAsync),
            (moves / 3, shards.BalanceAsync), (moves / 3, ShardOperations.IntrudeAsync),
            (_tally is null ? 0 : 50, job => _tally!.AskAsync(job)),
        ];
    }

    /// <summary>Looks for what is overdue, several times in each election time-out.</summary>
    private void Inspect()
    {
        var first = _oracles[GroupId.First];
        foreach (var lease in first.Leases.Values.Where(lease => _deadlines.IsLate(lease.CommittedAt, lease.Ttl)))
            first.Fail("a lease ends in time", $"lease {lease.Id:x} of {Seconds.Duration(lease.Ttl)} still lives "
                + $"{Seconds.Duration(_world.Now - lease.CommittedAt)} after its last renewal");
        _locks.ForEach(locks => locks.CheckLines());
        foreach (var (index, host) in _cluster.Hosts.Index().Where(each => each.Item.IsRunning))
        {
            foreach (var server in _cluster.Sides.SelectMany(side => side.ServersOn(index))
                .Prepend(_cluster.ServerOn(index)).OfType<KvServer>())
            {
                if (server.Node.Platform.Loop == host.Platform!.Loop
                    && _oracles.TryGetValue(server.Group, out var oracle))
                    _watches.Check(server, host, oracle);
            }
        }

        if (_world.Now > _configuration.Faults.Duration && _clients.TrueForAll(client => client.IsIdle))
        {
            IsDone = _isClosing && !Chores.Any();
            if (!_isClosing)
                _clients.ForEach(client => client.Run(StoreClient.CloseAsync));
            _isClosing = true;
        }

        if (!IsDone)
            _world.After(_configuration.ElectionTimeout / 4, Inspect);
    }
}
