using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// The Clerks of a seed, on the cluster's store and on its side groups. They draw their operations from an
/// <see cref="OperationMix"/>. The model checks each answer when it arrives, also across a restore or a recovery.
/// </summary>
internal sealed class ClerkWorkload : IWorkload
{
    private const int SteadyClient = 80;

    private readonly ScenarioRun _run;
    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly SeedConfiguration _configuration;
    private readonly Deadlines _deadlines;
    private readonly Leaderships _leaders;
    private readonly WaitingRequests _watches;
    private readonly TallyService? _tally;
    private readonly ClerkUsers? _users;
    private readonly RoleExchanges? _exchanges;
    private readonly RuleBreaker? _ruleBreaker;
    private readonly List<StoreClient> _clients = [];
    private readonly OrderedDictionary<GroupId, OperationMix> _mixes = [];
    private readonly Dictionary<GroupId, StoreOracle> _oracles = [];
    private readonly List<CheckedHistory> _histories = [];
    private bool _isStopped;

    public ClerkWorkload(ScenarioRun run, SimCluster cluster, SeedConfiguration configuration)
    {
        _run = run;
        _world = run.World;
        _cluster = cluster;
        _configuration = configuration;
        _leaders = new Leaderships(_world, cluster, configuration);
        _watches = new WaitingRequests(_world);
        if (configuration.Operations is { } settings)
        {
            cluster.Configure(options => settings.Configure(options, configuration));
            _tally = settings.HasTally ? new TallyService(_world, cluster, configuration) : null;
            _users = settings.HasUsers ? UserSetup.Begin(_world, cluster, settings) : null;
            if (_users is not null && settings.UsersChangeEvery > TimeSpan.Zero)
                _exchanges = new RoleExchanges(_world, cluster, _users, settings.UsersChangeEvery);
            if (settings is { HasUsers: true, HasRuleBreaker: true })
                _ruleBreaker = new RuleBreaker(_world, cluster, configuration.ElectionTimeout);
        }

        run.NoteCheck((_users is null ? SeedChecks.Clerks : SeedChecks.Permissions).Name);
        _deadlines = new Deadlines(_world, configuration, SeedChecks.Deadlines.TryBegin(run, configuration));
        var hasHistory = SeedChecks.Linearizability.AppliesTo(configuration);
        var own = AddStore(cluster.Current.Groups, hasHistory);
        var hasAllClerks = configuration.Operations is null || cluster.SideGroups.Count == 0;
        var clerks = hasAllClerks ? configuration.Workload.Clerks : 1;
        for (var number = 1; number <= clerks; number++)
            AddClient(number, own);
        foreach (var side in cluster.SideGroups)
            AddClient(ClientOf(side.Group.Id), AddStore([side.Group], hasHistory));
    }

    /// <summary>The checks of the cluster's own store.</summary>
    public CheckedStore Store => _mixes[GroupId.First].Store;

    public IEnumerable<string> Waiting => _clients.SelectMany(client => client.Waiting).Concat(LeadersWork);

    public bool IsDone { get; private set; }

    /// <summary>Leases must end. Waiters hold their locks in turn, and the last may have the default lease.</summary>
    public TimeSpan LongestPause => _configuration.Operations is null
        ? _configuration.ElectionTimeout * 20
        : TimeSpan.FromSeconds(20) + (_configuration.ElectionTimeout * 100);

    public IEnumerable<SimNode> ClerkHosts => _clients.Where(client => client.IsClosed).Select(client => client.Host);

    public bool CanCompact => !_isStopped && _clients.Count > 0 && !Store.IsSharded && Store.Oracle.Present.BeganAt > 0;

    public bool CanChangePermissions => _exchanges is { CanBegin: true };

    private IEnumerable<CheckedCalls> Calls => _clients.SelectMany(client => client.Calls);

    /// <summary>The remaining background work of the leaders.</summary>
    private IEnumerable<string> LeadersWork => _oracles.Values.SelectMany(oracle =>
        oracle.Leases.Keys.Select(lease => $"the end of lease {lease:x}")
            .Concat(oracle.HasTooMuchHistory ? ["the compaction of a history that exceeds its budget"] : []));

    /// <summary>The number of a side group's client. The picture of a run tells the group by it.</summary>
    public static int ClientOf(GroupId side) => 90 + side.Value;

    public void Start()
    {
        _clients.ForEach(client => client.Start());
        _exchanges?.Start();
        Inspect();
    }

    public void StartSteadyClient(AvailabilityCheck check)
    {
        var plain = new PlainOperations(_cluster, _configuration);
        var steady = AddGuest("steady", SteadyClient, GroupId.First);
        // A power loss closes no connection. If that member returns and leads, a Clerk waits until TCP gives up.
        check.Excuse(
            () => steady.Host.Connections.Any(each => each.IsHalfOpen && each.RemoteHost == LeadingHost()),
            limit: _world.Network.Options.SilenceMost);
        steady.Run(job => check.RunAsync(
            job.Client.Platform.Time,
            write: () => IsServedAsync(plain.PutAsync(job)),
            read: () => IsServedAsync(plain.ReadAsync(job, ReadOptions.Default))));

        int? LeadingHost() => _cluster.Current.LeaderOf(0)?.Machine.Host.Index;
    }

    public void Stop()
    {
        _isStopped = true;
        _exchanges?.Stop();
        _ruleBreaker?.IsStopping = true;
        _clients.ForEach(client => client.Stop());
        // A removed server may be unable to check permissions. Then it tells no client who the members are.
        if (_users is not null)
            _clients.ForEach(client => client.ReplaceRemovedEndpoints());
    }

    /// <summary>Gives each client a new Clerk, with the present addresses.</summary>
    public void Reconnect() => _clients.ForEach(client => client.Run(client.ReconnectAsync));

    /// <summary>
    /// Judges the cluster that has stopped, and continues with the new one. Calls that are under way go on, and must
    /// get an answer that the new cluster's model explains.
    /// </summary>
    /// <param name="keepsRevisions">False if revisions may occur again. Then the clients get new Clerks.</param>
    public void FollowNewCluster(bool keepsRevisions)
    {
        var old = Store;
        old.Retire(Calls.SelectMany(calls => calls.Open));
        _oracles.Clear();
        // The new cluster may have the roles of any earlier time.
        if (_exchanges is not null)
            _users!.Settled = null;
        var mix = AddStore(_cluster.Current.Groups, hasHistory: false);
        _clients.ForEach(client => client.Mix = mix);
        if (!keepsRevisions)
            Reconnect();
        foreach (var (shard, number) in _cluster.Current.Stores.Index())
        {
            var oracle = mix.Store.Oracles[shard];
            oracle.ChosenLeases.AddAll(old.Oracles[shard].ChosenLeases);
            var reached = keepsRevisions ? old.Oracles[shard].Present.Revision : 0;
            _cluster.Current.Groups[number].Inherited += origin =>
            {
                oracle.Inherit(origin);
                // Without the date, a store that has lost its last raise takes the same step again.
                var mayRepeat = reached - oracle.Present.Revision >= ClockRevision.Step
                    && !_configuration.HasRightDate();
                oracle.ReachedBefore = mayRepeat ? 0 : reached;
                if (mayRepeat)
                    _histories.ForEach(history => history.LetRevisionsRepeat());
                Promise.Revisions.Require(
                    oracle.Present.AwaitsClock || oracle.Present.Revision >= reached,
                    $"group {number} begins at revision {oracle.Present.Revision}, after {reached}");
            };
        }
    }

    /// <summary>Starts a client that runs only what it is told. Its answers are checked like all others.</summary>
    public StoreClient AddGuest(string name, int number, GroupId group)
    {
        var guest = new StoreClient(_world, _cluster, _configuration, name, number)
        {
            Mix = _mixes[group],
            IsAuditor = true,
        };
        _clients.Add(guest);
        guest.Start();
        return guest;
    }

    public Func<bool> Visit(string name)
    {
        var open = _mixes.Count;
        foreach (var group in _mixes.Keys)
        {
            var host = group == GroupId.First ? name : $"{name}{group.Value}";
            AddGuest(host, 100 + _clients.Count, group).Run(async job =>
            {
                await AuditAsync(job);
                open--;
            });
        }

        return () => open == 0;
    }

    public void CancelCalls(SimNode server) => _clients.ForEach(client => client.CancelJobs());

    public void Compact(IDecisions choose) => _clients[0].RunInIncident(_clients[0].Mix.WriteAndCompactAsync, choose);

    public void ChangePermissions() => _exchanges!.BeginExchange();

    public void Excuse(KvRequest request) => Store.Excuse(request);

    /// <summary>Tells the oracles that the servers have other limits from now on.</summary>
    public void ChangeLimits(Func<KvLimits, KvLimits> change)
    {
        foreach (var oracle in Store.Oracles)
        {
            oracle.Limits = [.. oracle.Limits.Select(change)];
            oracle.Refusals.Quota = oracle.Limits[0].MaxStoreBytes;
        }
    }

    public void Judge()
    {
        if (_histories.Count > 0)
            _run.NoteCheck(SeedChecks.Linearizability.Name);
        foreach (var mix in _mixes.Values)
            mix.Store.Judge();
        if (SeedChecks.Metrics.AppliesTo(_configuration) && _cluster.Leader(_world.Choose) is { } leader
            && _cluster.Unsettled() is null)
            _run.Check(SeedChecks.Metrics.Name, () => ServerMetrics.Check(leader.Server!, Store.Oracle));
        if (_tally?.Violation is var (property, details))
            _run.Fail(property, details);
        if (_world.Failure is null)
            _tally?.RequireAnswer();
    }

    public SeedResult Complete(SeedResult result) => result with
    {
        Operations = Calls.Sum(calls => calls.Count),
        UnknownOperations = Calls.Sum(calls => calls.UnknownOutcomes),
    };

    private static async Task<bool> IsServedAsync(Task call)
    {
        try
        {
            await call;
            return true;
        }
        catch (ClerkOutcomeUnknownException)
        {
            return false;
        }
    }

    /// <returns>False if the write must be repeated.</returns>
    private static async Task<bool> TryWriteAsync(Job job)
    {
        try
        {
            await job.ExecuteAsync(KvRequest.Put("fresh", ((KvKey)job.Draw.UniqueText()).Bytes));
            return true;
        }
        catch (KvRejectedException)
        {
            // The model has agreed that the store is full.
            return true;
        }
        catch (ClerkOutcomeUnknownException)
        {
            // The first attempt may reach a server that is about to stop, and the session may expire before the second.
            return false;
        }
    }

    private async Task AuditAsync(Job job)
    {
        var sessions = CountSessions();
        while (!await TryWriteAsync(job))
            continue;
        if (job.Store.IsSharded)
            await ShardOperations.WaitAsync(job);
        await job.Client.Mix.ReadAllAsync(job);
        await StoreClient.CloseAsync(job);
        var mustHaveClosed = _deadlines.IsFaultFree && job.Store == Store
            && job.Store.Oracles.All(oracle => _deadlines.ElectedAt(oracle) <= job.Began);
        job.Require(
            !mustHaveClosed || CountSessions() == sessions, "a method does what it says",
            "a disposed Clerk has not closed its session");

        int CountSessions() => job.Store.Oracles.Sum(oracle => oracle.Sessions.Count);
    }

    /// <param name="groups">The only group of a store, or its controller and its shards.</param>
    /// <param name="hasHistory">Whether the checker judges the store, too.</param>
    private OperationMix AddStore(IReadOnlyList<KnownGroup> groups, bool hasHistory)
    {
        var shortDisks = _cluster.Machines.Where(machine => machine.Size.HasBeenShort).Select(machine => machine.Id);
        var store = new CheckedStore(_world, _configuration, shards: groups.Count - 1, shortDisks)
        {
            History = hasHistory ? new CheckedHistory(_run) : null,
            Users = _users,
        };
        if (store.History is not null)
            _histories.Add(store.History);
        foreach (var (group, oracle) in groups.TakeLast(store.Oracles.Count).Zip(store.Oracles))
        {
            _oracles[group.Id] = oracle;
            group.CommandApplied += oracle.Applied;
            _deadlines.Follow(group, oracle);
        }

        var first = groups[0];
        if (store.IsSharded)
            _deadlines.AwaitMap(controller: first);
        // The servers of a side group restart in every seed.
        var deadlines = first.Id == GroupId.First ? _deadlines : new(_world, _configuration, isFaultFree: false);
        var leaders = first.Id == GroupId.First && !store.IsSharded ? _leaders : null;
        _mixes[first.Id] = new OperationMix(_cluster, _configuration, first, store, deadlines, leaders, _tally);
        return _mixes[first.Id];
    }

    private void AddClient(int number, OperationMix mix) =>
        _clients.Add(new StoreClient(_world, _cluster, _configuration, $"c{number}", number) { Mix = mix });

    /// <summary>Looks for what is overdue, several times in each election time-out.</summary>
    private void Inspect()
    {
        if (_deadlines.IsFaultFree)
            CheckDeadlines();
        if (_configuration.Operations is not null || _configuration.Workload.Mix.Past > 0)
            CheckWatches();
        if (_isStopped)
        {
            CheckTimers();
            // Sessions may be scarce, so no client keeps its own until the others have ended.
            _clients.ForEach(client => client.CloseIfIdle());
            IsDone = _clients.TrueForAll(client => client.IsClosed) && !LeadersWork.Any()
                && _users is not { IsSetUpOver: false } && _exchanges is not { IsBusy: true }
                && _ruleBreaker is not { HasEnded: false };
        }

        if (!IsDone)
            _world.After(_configuration.ElectionTimeout / 4, Inspect);
    }

    private void CheckDeadlines()
    {
        foreach (var oracle in Store.Oracles)
            CheckLeases(oracle);
        _mixes[GroupId.First].Locks.CheckLines();
    }

    private void CheckLeases(StoreOracle oracle)
    {
        foreach (var lease in oracle.Leases.Values.Where(each => _deadlines.IsLate(oracle, each.CommittedAt, each.Ttl)))
            _run.Fail("a lease ends in time", $"lease {lease.Id:x} of {Seconds.Duration(lease.Ttl)} still lives "
                + $"{Seconds.Duration(_world.Now - lease.CommittedAt)} after its last renewal");
    }

    /// <summary>A forgotten timer may fire only once, and be gone when the cluster has come to rest.</summary>
    private void CheckTimers()
    {
        if (_configuration.ChecksState && ClerkHosts.FirstOrDefault(host => host.Time.ArmedTimers > 0) is { } host)
            _run.Fail(Leftovers.Property, $"{host} has disposed its Clerk, but a timer still runs");
    }

    private void CheckWatches()
    {
        for (var host = 0; host < _cluster.Hosts.Count; host++)
        {
            foreach (var server in _cluster.ServersOn(host))
            {
                if (_oracles.TryGetValue(server.Group, out var oracle))
                    _watches.Check(server, _cluster.Hosts[host], oracle);
            }
        }
    }
}
