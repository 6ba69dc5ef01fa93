using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Oracle;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Weights = (int Weight, System.Func<RaftKv.Sim.Clients.Job, System.Threading.Tasks.Task> Run)[];

namespace RaftKv.Sim.Clients;

/// <summary>
/// The operations that the clients of one store draw, with their weights. The plain mix has many writes on a few keys,
/// which finds bugs of the consensus. The other mix has every operation of the Clerk.
/// </summary>
internal sealed class OperationMix
{
    private readonly SimCluster _cluster;
    private readonly SeedConfiguration _configuration;
    private readonly PlainOperations _plain;
    private readonly WatchOperations _watches;
    private readonly LeaseOperations _leases = new();
    private readonly ShardOperations _shards;
    private readonly Weights _weights;
    private readonly Weights _weightsWithoutHistory;
    private readonly Weights _weightsWithoutRoot;

    /// <param name="cluster">The servers.</param>
    /// <param name="configuration">The settings of the seed.</param>
    /// <param name="group">The group that clients name.</param>
    /// <param name="store">The checks of the store.</param>
    /// <param name="deadlines">Says what is late.</param>
    /// <param name="leaders">The leaders of the store; null if it has shards, or is a side group.</param>
    /// <param name="tally">Another service on the nodes; null: there is none.</param>
    public OperationMix(
        SimCluster cluster, SeedConfiguration configuration, KnownGroup group, CheckedStore store, Deadlines deadlines,
        Leaderships? leaders, TallyService? tally)
    {
        _cluster = cluster;
        _configuration = configuration;
        Group = group.Id;
        Store = store;
        Locks = new LockOperations(store, deadlines)
        {
            HasCrowds = configuration.Operations is { HasCrowdedClerks: true },
        };
        _plain = new PlainOperations(cluster, configuration);
        _watches = new WatchOperations(deadlines);
        _shards = new ShardOperations(cluster, configuration);
        if (store.IsSharded)
            group.CommandApplied += _shards.Applied;

        // A move could leave a shard on faulty servers only.
        var mayMove = configuration is { Operator: null, Availability: not { FaultyVoters: > 0 } };
        var moves = store.IsSharded && mayMove ? 3 : 0;
        // Only a member may send this, and a network without certificates takes a client for one.
        var hasCertificates = store.Users is not null || configuration.Operator is { UsesEtcdFlags: true };
        var etcd = !store.IsSharded && configuration.Operator is not null && !hasCertificates ? 8 : 0;
        var mix = configuration.Workload.Mix;
        _weightsWithoutHistory = Plain(mix with { Past = 0, Locks = 0 });
        _weightsWithoutRoot = WithoutRoot();
        _weights =
        [
            .. configuration.Operations is { } settings ? Everything(settings, leaders) : Plain(mix),
            (moves, _shards.ReadAsync), (moves, _shards.JoinAsync), (moves, _shards.LeaveAsync),
            (2 * moves, _shards.MoveAsync), (moves / 3, _shards.BalanceAsync),
            (moves / 3, ShardOperations.IntrudeAsync),
            (configuration.Operations is { OutgrowsNodes: true } ? 5 * moves : 0, _shards.OutgrowAsync),
            (etcd, KeyOperations.DeleteAsEtcdAsync), (store.Users is null ? 0 : 2, KeyOperations.ReadUsersAsync),
            (tally is null ? 0 : 50, job => tally!.AskAsync(job)),
        ];
    }

    public GroupId Group { get; }

    public CheckedStore Store { get; }

    public LockOperations Locks { get; }

    /// <summary>Draws an operation for the client on a host.</summary>
    public Func<Job, Task> Draw(IDecisions choose, string host)
    {
        if (Store.Users is not null && ClerkUsers.UserOn(host) != Accounts.Root)
            return Swarm.Weighted(choose, "operation", _weightsWithoutRoot);
        // Until its history has begun, a store refuses all that needs one.
        var mayBeRefused = _configuration.Operator is not null && Store.Oracles.Any(each => each.Present.BeganAt == 0);
        return Swarm.Weighted(choose, "operation", mayBeRefused ? _weightsWithoutHistory : _weights);
    }

    /// <summary>Draws an operation that names no server, for a client that cannot reach one by its address.</summary>
    public Func<Job, Task> DrawForLeader(IDecisions choose)
    {
        Weights weights =
        [
            (3, KeyOperations.GetAsync), (5, KeyOperations.WriteAsync), (3, KeyOperations.TransactAsync),
            (2, UpdateOperations.UpdateAsync), (1, Locks.LockAsync),
        ];
        return Swarm.Weighted(choose, "operation", weights);
    }

    /// <summary>Writes a key, and compacts the history up to the present, so that every reader falls behind.</summary>
    public async Task WriteAndCompactAsync(Job job)
    {
        await (_configuration.Operations is null ? _plain.PutAsync(job) : KeyOperations.WriteAsync(job));
        await job.ExecuteAsync(KvRequest.Compact(Store.Oracle.Present.Revision));
    }

    /// <summary>Reads all keys that the mix may have written.</summary>
    public Task ReadAllAsync(Job job) => _configuration.Operations is null
        ? _plain.ReadAllAsync(job)
        : KeyOperations.ReadPagesAsync(job, new KvScan(), int.MaxValue);

    private Weights Plain(WorkloadMix mix)
    {
        var leases = mix.Locks;
        var others = mix.Gets + mix.Appends + mix.Deletes + mix.Swaps + mix.Scans + mix.Transactions;
        return
        [
            (Math.Max(0, 100 - others - mix.Past - leases), _plain.PutAsync), (mix.Gets, _plain.GetAsync),
            (mix.Appends, _plain.AppendAsync), (mix.Deletes, _plain.DeleteAsync), (mix.Swaps, _plain.SwapAsync),
            (mix.Scans, _plain.ScanAsync), (mix.Transactions, _plain.TransactAsync),
            (mix.Past / 2, _watches.PollAsync), (mix.Past * 2 / 5, KeyOperations.ScanPastAsync),
            (mix.Past / 5, KeyOperations.CompactAsync),
            (leases, _leases.GrantAsync), (leases / 2, LeaseOperations.RevokeAsync),
        ];
    }

    /// <summary>Single requests, whose refusal the checks can explain. Many concern the leases of others.</summary>
    private Weights WithoutRoot() =>
    [
        (3, KeyOperations.GetAsync), (5, KeyOperations.ReadAsync), (5, KeyOperations.ScanAsync),
        (5, KeyOperations.WriteAsync), (8, KeyOperations.PutAsync), (3, KeyOperations.DeleteAsync),
        (2, KeyOperations.SwapAsync), (6, KeyOperations.TransactAsync), (2, KeyOperations.ScanPastAsync),
        (1, KeyOperations.CompactAsync), (2, KeyOperations.ReadUsersAsync), (3, _watches.PollAsync),
        (4, _leases.GrantAsync), (8, _leases.KeepAsync), (3, LeaseOperations.RevokeAsync),
        (4, LeaseOperations.ReadAsync),
    ];

    private Weights Everything(OperationSettings settings, Leaderships? leaders)
    {
        var servers = new AdministrationOperations(_cluster, _configuration, leaders);
        var leases = settings.Leases;
        var locks = Math.Max(settings.Locks, settings.HasCrowdedClerks ? 1 : 0);
        var administration = settings.Administration;
        return
        [
            (8, KeyOperations.GetAsync), (12, KeyOperations.ReadAsync), (10, KeyOperations.ScanAsync),
            (24, KeyOperations.WriteAsync), (10, KeyOperations.PutAsync), (8, KeyOperations.DeleteAsync),
            (6, KeyOperations.SwapAsync), (18, KeyOperations.TransactAsync), (3, KeyOperations.MisuseAsync),
            (settings.Keys > 100 ? 12 : 2, job => KeyOperations.FillAsync(job, settings.Keys)),
            (1, job => job.Client.ReconnectAsync(job)), (3, KeyOperations.CallFromElsewhereAsync),
            (6 * settings.Past, KeyOperations.ScanPastAsync), (settings.Past, KeyOperations.CompactAsync),
            (4 * settings.Watches, _watches.PollAsync), (3 * settings.Watches, _watches.StreamAsync),
            (1 + (3 * leases), _leases.GrantAsync), (leases, _leases.KeepAsync),
            (leases + (3 * locks), LeaseOperations.RevokeAsync), (2 * leases, LeaseOperations.ReadAsync),
            (leases / 2, LeaseOperations.HoldAsync),
            (20 * locks, Locks.LockAsync),
            (2 * administration, servers.TransferAsync), (2 * administration, servers.GetMembersAsync),
            (3 * administration, servers.GetStatusAsync), (2 * administration, servers.ReadSnapshotAsync),
            (administration, servers.IntrudeAsync), (administration, _shards.ReadAsync),
            (leaders is not null && settings.ChangesMembers ? 5 : 0, servers.ChangeMembersAsync),
            (settings.Updates, UpdateOperations.UpdateAsync),
            (settings.DropsWaiters ? 4 * locks : 0, Locks.DropWaiterAsync),
            (settings.LosesAnswers ? 15 : 0, new DoubtOperations(_cluster, _configuration).WriteAsync),
        ];
    }
}
