using System.Text.Json.Serialization;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Clients;
using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>The clients of a seed that call every operation of the Clerk.</summary>
internal sealed record OperationSettings
{
    private const int ManyKeys = 2_100;
    private const int KeysOfUsers = 13;

    public required int Keys { get; init; }

    /// <summary>The mean time between two operations of a client. They overlap.</summary>
    public required TimeSpan Interval { get; init; }

    /// <summary>The weight of each family of operations. Reads and writes of the present have 10.</summary>
    public required int Past { get; init; }

    public required int Watches { get; init; }
    public required int Leases { get; init; }
    public required int Locks { get; init; }
    public required int Administration { get; init; }

    /// <summary>Whether nothing fails. Then watches, leases and locks must be on time.</summary>
    [JsonPropertyName("isCalm")]
    public bool IsFaultFree { get; init; }

    /// <summary>Whether the clients change the members of the first group.</summary>
    public bool ChangesMembers { get; init; }

    /// <summary>The number of nodes that found the sharded store. The others join it.</summary>
    public int ShardFounders { get; init; } = 3;

    /// <summary>Whether the nodes also run a <see cref="TallyService"/>.</summary>
    public bool HasTally { get; init; }

    /// <summary>Whether the servers have little room for logs, waiting reads and connections.</summary>
    public bool HasTightServers { get; init; }

    /// <summary>The memory of the servers with an odd id; the others have half as much again. 0: no limit.</summary>
    public int MemoryBytes { get; init; }

    /// <summary>Whether the clients have certificates, and two of them have users without the role root.</summary>
    public bool HasUsers { get; init; }

    /// <summary>The mean time after which those two exchange their permissions; zero: never.</summary>
    public TimeSpan UsersChangeEvery { get; init; }

    /// <summary>Whether a further user breaks the rules of the protocol.</summary>
    public bool HasRuleBreaker { get; init; }

    /// <summary>
    /// The only keys that one user may not read, and the other not write: bit n for key n. Then many requests lack
    /// exactly one permission. 0: the users have few permissions.
    /// </summary>
    public int UnreadableKeys { get; init; }

    /// <summary>Like <see cref="UnreadableKeys"/>, with reading and writing exchanged.</summary>
    public int UnwritableKeys { get; init; }

    /// <summary>Adds these clients to the settings of a cluster. The run is short and dense.</summary>
    public static SeedConfiguration Draw(SeedConfiguration cluster, IDecisions choose)
    {
        var (election, isFaultFree) = (cluster.ElectionTimeout, choose.Choose("calm", 4) == 3);
        var others = choose.Choose("other groups", 10);
        var (nodes, keys) = (Pick(choose, "nodes", 3, 3, 3, 3, 3, 2, 1, 4, 5), Pick(choose, "keys", 3, 13, 13, 40));
        var hasShards = others < 3;
        var faults = DrawFaults(cluster.ClusterFaults, choose, mayLoseDisk: nodes >= 3 && others > 5);
        // With shards, the first group is the controller, whose members the other nodes must find.
        if (hasShards)
            faults = faults with { MembershipEvery = default };
        var drawn = cluster with
        {
            Nodes = nodes,
            Shards = hasShards ? Pick(choose, "shards", 1, 2, 3) : 0,
            SideGroups = others is 3 or 4 ? Pick(choose, "side groups", 1, 1, 2) : 0,
            Faults = DrawFaults(cluster.Faults with { Duration = election * 15 }, choose, isFaultFree),
            ClusterFaults = isFaultFree ? new() : faults,
            // A node that has left a group must not disturb it.
            Raft = cluster.Raft with { PreVoters = -1, QuorumCheckers = -1, SnapshotBytesPerSecond = 0 },
            Workload = cluster.Workload with { Clerks = 2 + choose.Choose("clients", 2), ReadProbeEvery = default },
            Storage = DrawLimits(cluster.Storage, choose),
            Sizes = SmallSizes.DrawLimits(cluster.Sizes, choose),
        };
        drawn = drawn with
        {
            Operations = new OperationSettings
            {
                Keys = keys,
                Interval = election / Pick(choose, "operations per time-out", 2, 4),
                Past = Pick(choose, "past", 0, 1, 4),
                Watches = Pick(choose, "watches", 0, 2, 5),
                Leases = Pick(choose, "leases", 0, 3, 8),
                Locks = Pick(choose, "locks", 0, 1, 3),
                Administration = Pick(choose, "administration", 0, 1, 1),
                IsFaultFree = isFaultFree,
                ChangesMembers = !isFaultFree && !hasShards
                    && drawn.ClusterFaults is { MembershipEvery.Ticks: 0, DiskLossAfter.Ticks: 0 }
                    && Often(choose, "members"),
                ShardFounders = Pick(choose, "founders", 1, 2, 3, 3),
                HasTally = others == 5,
                HasTightServers = !isFaultFree && choose.Choose("tight servers", 4) == 3,
            },
        };
        var hasManyKeys = others > 5 && choose.Choose("many keys", 12) == 11;
        if (isFaultFree || hasManyKeys)
            drawn = WithoutBottlenecks(drawn);
        if (hasManyKeys)
            return WithManyKeys(drawn);
        if (others > 5 && Often(choose, "users"))
            return WithUsers(drawn, choose);
        return others > 4 && drawn.Storage.Limits.MaxStoreBytes > 0 ? WithLittleMemory(drawn, choose) : drawn;
    }

    /// <summary>Draws the limits and sizes of a store without a cluster.</summary>
    public static SeedConfiguration DrawDrill(SeedConfiguration seed, IDecisions choose)
    {
        var limits = DrawLimits(seed.Storage, choose).Limits with
        {
            MaxKeyBytes = 32,
            MaxValueBytes = Pick(choose, "value bytes", 15, 30, 1_500),
            MaxTransactionOperations = 100,
            MaxTransactionBytes = Pick(choose, "transaction bytes", 15, 40, 5_000),
            MaxStoreBytes = Pick(choose, "quota", 0, 0, 4_500, 6_000),
            MaxSessions = Pick(choose, "sessions", 2, 100, 100, 100, 100),
            SessionTimeout = TimeSpan.FromMilliseconds(Pick(choose, "session time-out", 4, 1_000, 1_000)),
        };
        var sizes = SmallSizes.DrawLimits(seed.Sizes, choose);
        var storage = seed.Storage with { Limits = limits, UnlikeServers = 0 };
        return seed with { Operations = null, Operator = null, Sizes = sizes, Storage = storage };
    }

    /// <summary>Applies <see cref="HasTightServers"/> and <see cref="MemoryBytes"/>.</summary>
    public KvServerOptions Configure(KvServerOptions old)
    {
        var options = HasTightServers ? Tighten(old) : old;
        if (MemoryBytes == 0)
            return options;
        var bytes = old.Replica.Raft.Id.Value % 2 == 1 ? MemoryBytes : MemoryBytes / 2 * 3;
        return options with { KeyValue = options.KeyValue with { Memory = new MemoryAccount(bytes) } };
    }

    /// <summary>Memory is full before the quota is. It has no room for the events of a large revision.</summary>
    private static SeedConfiguration WithLittleMemory(SeedConfiguration drawn, IDecisions choose) => drawn with
    {
        Operations = drawn.Operations! with { MemoryBytes = Pick(choose, "memory", 0, 8_000, 16_000), Watches = 0 },
        ClusterFaults = drawn.ClusterFaults with { FullHeapEvery = drawn.Faults.Duration / 3 },
    };

    private static KvServerOptions Tighten(KvServerOptions old) => old with
    {
        Replica = old.Replica with
        {
            Raft = old.Replica.Raft with { MaxWaitingReads = 2 },
            SnapshotEveryBytes = 4_000,
            TrailingBytes = 300,
            MaxLogBytes = 500,
        },
        Rpc = old.Rpc with
        {
            MaxConnections = 6,
            StallTimeout = old.Replica.Raft.ElectionTimeout * 4,
            IdleTimeout = old.Replica.Raft.ElectionTimeout * 4,
        },
    };

    /// <summary>Keeps half of the faults. With all of them, few operations would succeed.</summary>
    private static FaultSettings DrawFaults(FaultSettings old, IDecisions choose, bool isFaultFree) => isFaultFree
        ? new FaultSettings { Duration = old.Duration, TimeScale = old.TimeScale }
        : old with
        {
            Drop = Often(choose, "keep") ? old.Drop : Ratio.Zero,
            PartitionEvery = Often(choose, "keep") ? old.PartitionEvery : default,
            PauseEvery = Often(choose, "keep") ? old.PauseEvery : default,
            DiskErrorEvery = Often(choose, "keep") ? old.DiskErrorEvery : default,
            DiskHangEvery = Often(choose, "keep") ? old.DiskHangEvery : default,
        };

    private static ClusterFaultSettings DrawFaults(ClusterFaultSettings old, IDecisions choose, bool mayLoseDisk) =>
        old with
        {
            LeaderFaultPercent = Often(choose, "keep") ? old.LeaderFaultPercent / 2 : 0,
            MembershipEvery = choose.Choose("keep", 4) == 3 ? old.MembershipEvery : default,
            // A lost disk could cost another group its quorum.
            DiskLossAfter = mayLoseDisk ? old.DiskLossAfter : default,
            StandsStill = false,
            LosesLinksForGood = false,
        };

    private static StorageSettings DrawLimits(StorageSettings old, IDecisions choose) => old with
    {
        MaxHistoryBytes = Pick(choose, "history bytes", 1 << 26, 1 << 26, 200, 2_000),
        Limits = old.Limits with
        {
            MaxKeyBytes = Pick(choose, "key bytes", 32, 1024),
            MaxValueBytes = Pick(choose, "value bytes", 30, 1_500, 1 << 20),
            MaxScanItems = Pick(choose, "page size", 1, 2, 5, 1_000),
            MaxScanBytes = Pick(choose, "page bytes", 1, 40, 1 << 20, 1 << 20),
            MaxTransactionOperations = Pick(choose, "operations", 5, 128, 128),
            MaxTransactionBytes = Pick(choose, "transaction bytes", 80, 1 << 20),
            MaxStoreBytes = Pick(choose, "quota", 0, 0, 0, 0, 0, 4_000, 8_000),
            MaxPendingPerSession = Pick(choose, "pending requests", 2, 1024, 1024),
        },
    };

    private static SeedConfiguration WithoutBottlenecks(SeedConfiguration old) => old with
    {
        Raft = old.Raft with
        {
            LowPriority = 0,
            MaxAppendBytes = 64 * 1024,
            MaxInflightAppends = 64,
            MaxInflightBytes = 1 << 20,
            MaxUncommittedBytes = 1 << 20,
        },
        Storage = old.Storage with
        {
            Limits = old.Storage.Limits with { MaxSessions = 10_000, SessionTimeout = TimeSpan.FromMinutes(10) },
        },
    };

    /// <summary>The users are one value, which needs room. The model's pages do not count it.</summary>
    public static SeedConfiguration WithUsers(SeedConfiguration old, IDecisions choose) => old with
    {
        Operations = DrawGaps(old.Operations!, choose) with
        {
            HasUsers = true,
            UsersChangeEvery = old.ElectionTimeout * Pick(choose, "changes of users", 0, 2, 5),
            HasRuleBreaker = true,
            Keys = KeysOfUsers,
            Leases = Math.Max(3, old.Operations!.Leases),
            ChangesMembers = false,
        },
        Workload = old.Workload with { Clerks = 3 },
        ClusterFaults = old.ClusterFaults with { MembershipEvery = default, DiskLossAfter = default },
        Storage = old.Storage with
        {
            UnlikeServers = 0,
            Limits = KvLimits.Default with { SessionTimeout = old.Storage.Limits.SessionTimeout },
        },
    };

    private static OperationSettings DrawGaps(OperationSettings old, IDecisions choose)
    {
        return choose.Choose("gaps", 3) > 0 ? old with { UnreadableKeys = TwoKeys(), UnwritableKeys = TwoKeys() } : old;

        int TwoKeys() => (1 << choose.Choose("key", KeysOfUsers)) | (1 << choose.Choose("key", KeysOfUsers));
    }

    /// <summary>Exceeds the default pages and nodes. Few operations and snapshots keep the run cheap.</summary>
    private static SeedConfiguration WithManyKeys(SeedConfiguration old) => old with
    {
        Operations = old.Operations! with { Keys = ManyKeys, Interval = old.ElectionTimeout },
        Storage = old.Storage with
        {
            SnapshotEveryEntries = 40,
            SnapshotChunkBytes = 8 * 1024,
            SegmentBytes = 64 * 1024,
            UnlikeServers = 0,
            ValuesOnDisk = 0,
            Limits = new KvLimits { MaxTransactionOperations = ManyKeys },
        },
    };
}
