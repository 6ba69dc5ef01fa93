using RaftKv.Etcd;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>
/// The etcd clients of a seed. <see cref="WorkloadSettings"/> has their number, their keys and their pauses.
/// </summary>
internal sealed record EtcdSettings
{
    /// <summary>With more keys than this, clients also write and delete them by the hundred.</summary>
    public const int FewKeys = 50;

    public required EtcdLimits Limits { get; init; }

    public required EtcdMix Mix { get; init; }

    /// <summary>The number of responses that a client may leave unread before the server must wait.</summary>
    public required int Window { get; init; }

    /// <summary>The time between two turns of a long read.</summary>
    public TimeSpan TurnTime { get; init; }

    /// <summary>Whether the last leases expire, which takes seconds. Otherwise a client revokes them.</summary>
    public bool AwaitsExpiry { get; init; }

    /// <summary>Whether the clients add, promote and remove members. Then no fault does.</summary>
    public bool ChangesMembers { get; init; }

    /// <summary>Whether two keys enclose the cluster's own, and some lease ids are negative.</summary>
    public bool HasAllKeys { get; init; }

    /// <summary>The quota, automatic compaction and alarms; null: none of them.</summary>
    public SpaceSettings? Space { get; init; }

    /// <summary>The memory that other watchers leave for the events of these clients; 0: there is no limit.</summary>
    public int EventMemoryBytes { get; init; }

    /// <summary>Whether the first user may read all keys but one, and write all but another.</summary>
    public bool HasPermissionGaps { get; init; }

    /// <summary>Whether every other key is too long for a length of one byte.</summary>
    public bool HasLongKeys { get; init; }

    /// <summary>Whether a stream's requests may follow each other at once, and arrive in the same turn.</summary>
    public bool SendsBursts { get; init; }

    /// <summary>Whether some changes of the users aim at an open watch.</summary>
    public bool RevokesUnderWatch { get; init; }

    /// <summary>How long a password takes to hash; zero: a moment.</summary>
    public TimeSpan HashTime { get; init; }

    /// <summary>Whether the run ends with the <see cref="EtcdDrills"/>.</summary>
    public bool HasDrills { get; init; }

    /// <summary>Adds these clients to the settings of a cluster. Runs are short, and full of calls.</summary>
    public static SeedConfiguration Draw(SeedConfiguration cluster, IDecisions choose)
    {
        var keys = choose.Choose("many keys", 40) switch
        {
            39 => 1_500,
            > 35 => 200,
            _ => Pick(choose, "keys", 2, 4, 10, 30),
        };
        var (clients, callers) = (Pick(choose, "clients", 2, 3), Pick(choose, "callers", 2, 3));
        var duration = cluster.ElectionTimeout * Pick(choose, "duration", 12, 18);
        var operations = keys > FewKeys ? 60 : Pick(choose, "operations", 120, 240);
        var mix = EtcdMix.Draw(choose);
        var changesMembers = mix.Members > 0 && Often(choose, "etcd changes members")
            && cluster.ClusterFaults is { MembershipEvery.Ticks: 0, DiskLossAfter.Ticks: 0, LosesLinksForGood: false };
        // All users are one value.
        var hasShortValues = mix.Users == 0 && Often(choose, "short values");
        var hasSpace = keys <= FewKeys && choose.Choose("etcd's history", 3) == 2;
        if (choose.Choose("harsh faults", 6) < 5)
            cluster = Milder(cluster, choose);
        var drawn = cluster with
        {
            Nodes = cluster.Nodes > 3 ? Pick(choose, "nodes", 3, 3, Math.Min(cluster.Nodes, 5)) : cluster.Nodes,
            SideGroups = 0,
            Shards = 0,
            Etcd = new EtcdSettings
            {
                Limits = DrawLimits(choose, cluster.ElectionTimeout, keys),
                Mix = mix,
                Window = Pick(choose, "window", 1, 3, 1000),
                // A slice may read a single key, and a range of many must still end before its deadline.
                TurnTime = TimeSpan.FromMicroseconds(Pick(choose, "turn time", 0, 500, 3000))
                    / (keys > FewKeys ? 20 : 1),
                AwaitsExpiry = choose.Choose("awaits expiry", 6) == 5,
                ChangesMembers = changesMembers,
                HasAllKeys = choose.Choose("all keys", 3) == 2,
                EventMemoryBytes = Pick(choose, "event memory", 0, 0, 1, 1, 1_000),
                HasPermissionGaps = Often(choose, "gaps"),
                SendsBursts = true,
                RevokesUnderWatch = true,
                // A quota has room for short keys only.
                HasLongKeys = !hasSpace && keys <= FewKeys && Often(choose, "long keys"),
                HashTime = cluster.ElectionTimeout / Pick(choose, "hash time", 4, 20),
                HasDrills = !hasShortValues && choose.Choose("drills", 3) == 1,
            },
            Faults = cluster.Faults with { Duration = duration },
            Sizes = choose.Choose("full sessions", 6) == 5 ? cluster.Sizes with { FoundBytes = 30 } : cluster.Sizes,
            // All clocks would skip the time of every lease and token.
            ClusterFaults = cluster.ClusterFaults with { StandsStill = false },
            Raft = changesMembers ? cluster.Raft with { PreVoters = -1, QuorumCheckers = -1 } : cluster.Raft,
            Workload = cluster.Workload with
            {
                Clerks = clients,
                CallersPerClerk = callers,
                Keys = keys,
                ThinkTime = duration * (clients * callers) / operations,
                Mix = cluster.Workload.Mix with { Past = 0, Locks = 0 },
                StaleReadPercent = 0,
                ReadProbeEvery = default,
            },
            // The model has one set of limits, and no compaction by size.
            Storage = cluster.Storage with
            {
                UnlikeServers = 0,
                MaxHistoryBytes = 1 << 26,
                Limits = cluster.Storage.Limits with
                {
                    MaxSessions = KvLimits.Default.MaxSessions,
                    // Each member has sessions, and renews them for as long as it runs.
                    SessionTimeout = TimeSpan.FromSeconds(Pick(choose, "session time-out", 600, 600, 600, 3)),
                    MaxValueBytes = hasShortValues ? 100 : 1 << 20,
                    MaxScanItems = Pick<int>(choose, "page", keys > FewKeys ? [30, 1000] : [1, 2, 5, 1000]),
                    MaxScanBytes = Pick(choose, "page bytes", 1 << 20, 1 << 20, keys > FewKeys ? 2000 : 20),
                },
            },
        };
        if (keys <= FewKeys)
        {
            drawn = choose.Choose("theme", 7) switch { 0 => LongReads(drawn), 1 => LongWaits(drawn), _ => drawn };
            return hasSpace ? SpaceSettings.Draw(drawn, choose) : drawn;
        }

        // Otherwise the snapshots of many keys, in tiny chunks, would be most of the run.
        return drawn with
        {
            Raft = drawn.Raft with { SnapshotBytesPerSecond = 0 },
            Storage = drawn.Storage with { SnapshotChunkBytes = 64 * 1024, SnapshotLogPercent = 50 },
        };
    }

    /// <summary>Replaces the Clerks of an operator's seed. The members are left to the operator.</summary>
    public static SeedConfiguration DrawForOperator(SeedConfiguration drawn, IDecisions choose)
    {
        var mix = EtcdMix.Draw(choose) with { Members = 0 };
        return drawn with
        {
            Etcd = new EtcdSettings
            {
                Limits = DrawLimits(choose, drawn.ElectionTimeout, drawn.Workload.Keys),
                // With etcd's flags, the operator calls the members without a login.
                Mix = drawn.Operator!.UsesEtcdFlags ? mix with { Users = 0 } : mix,
                Window = Pick(choose, "window", 1, 3, 1000),
                HasPermissionGaps = Often(choose, "gaps"),
            },
            Workload = drawn.Workload with { ThinkTime = drawn.ElectionTimeout, ReadProbeEvery = default },
            Storage = drawn.Storage with { MaxHistoryBytes = 1 << 26 },
        };
    }

    /// <summary>Ranges that take many turns, while other clients change and compact their keys.</summary>
    private static SeedConfiguration LongReads(SeedConfiguration drawn) => drawn with
    {
        Etcd = drawn.Etcd! with
        {
            Mix = new() { Ranges = 15, Puts = 30, Deletes = 3, Transactions = 8, Compactions = 20, Snapshots = 2 },
            TurnTime = drawn.ElectionTimeout / 30,
        },
        Sizes = drawn.Sizes with { SliceWork = 8 },
        Workload = drawn.Workload with { Keys = 10 },
        Storage = drawn.Storage with { Limits = drawn.Storage.Limits with { MaxScanItems = 1 } },
    };

    /// <summary>Locks and watches that wait while the history is compacted and the leader is lost.</summary>
    private static SeedConfiguration LongWaits(SeedConfiguration drawn) => drawn with
    {
        Etcd = drawn.Etcd! with { Mix = new EtcdMix { Puts = 25, Compactions = 15, Watches = 4, Locks = 12 } },
        Faults = drawn.Faults with { PartitionEvery = drawn.ElectionTimeout * 5 },
        ClusterFaults = drawn.ClusterFaults with { TransferEvery = drawn.ElectionTimeout * 4 },
    };

    /// <summary>Leaves the cluster time to serve between its faults. Without a leader, few calls get far.</summary>
    private static SeedConfiguration Milder(SeedConfiguration cluster, IDecisions choose)
    {
        var (faults, more) = (cluster.Faults, cluster.ClusterFaults);
        return cluster with
        {
            Faults = faults with
            {
                CrashEvery = AtLeast(faults.CrashEvery, 10),
                DiskErrorEvery = AtLeast(faults.DiskErrorEvery, 20),
                DiskHangEvery = AtLeast(faults.DiskHangEvery, 15),
                PartitionEvery = AtLeast(faults.PartitionEvery, 8),
                PauseEvery = AtLeast(faults.PauseEvery, 8),
            },
            ClusterFaults = more with
            {
                LeaderFaultPercent = Math.Min(more.LeaderFaultPercent, Pick(choose, "leader faults", 0, 0, 10)),
                TransferEvery = AtLeast(more.TransferEvery, 5),
                MembershipEvery = AtLeast(more.MembershipEvery, 6),
            },
        };

        TimeSpan AtLeast(TimeSpan every, int timeouts) =>
            every == default ? default : new(Math.Max(every.Ticks, cluster.ElectionTimeout.Ticks * timeouts));
    }

    /// <summary>Applies <see cref="Space"/> and <see cref="EventMemoryBytes"/>.</summary>
    public KvServerOptions Configure(KvServerOptions server)
    {
        server = Space?.Configure(server) ?? server;
        if (EventMemoryBytes == 0)
            return server;
        var account = new MemoryAccount(limitBytes: 1 << 30);
        account.Add(MemoryUse.Events, account.ShareOf(MemoryUse.Events) - EventMemoryBytes);
        return server with { KeyValue = server.KeyValue with { Memory = account } };
    }

    private static EtcdLimits DrawLimits(IDecisions choose, TimeSpan electionTimeout, int keys) => new()
    {
        CertificatesLogIn = true,
        HasEtcdFlags = choose.Choose("etcd's flags", 2) == 1,
        SnapshotPageBytes = 512,
        MaxRequestBytes = Pick(choose, "fragment bytes", 1 << 20, 300, 100),
        MaxTransactionOperations = keys > FewKeys ? 128 : Pick(choose, "transaction operations", 128, 128, 4),
        MaxRangeMemoryBytes = Pick(choose, "range memory", int.MaxValue, int.MaxValue, 300),
        WaitingWatchRequests = Pick(choose, "watch requests", 200, 1, 2),
        RenewalsAtATime = Pick(choose, "renewals", 256, 1, 2),
        ProgressInterval = electionTimeout * Pick(choose, "progress interval", 1, 2, 4) / 2,
        RequestTimeout = electionTimeout * Pick(choose, "request time-out", 2, 5),
    };
}
