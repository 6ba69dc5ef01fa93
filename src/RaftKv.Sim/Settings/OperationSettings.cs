using System.Text.Json.Serialization;
using RaftKv.Scheduling;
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

    /// <summary>Whether the tally is an asynchronous state machine, some of whose calls take long.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasSlowTally { get; init; }

    /// <summary>Whether the servers have little room for logs, waiting reads and connections.</summary>
    public bool HasTightServers { get; init; }

    /// <summary>Whether many callers of a Clerk wait for one lock, at times more than it may have requests.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasCrowdedClerks { get; init; }

    /// <summary>Whether the first client reaches the servers only through a load balancer, if they are fixed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasLoadBalancer { get; init; }

    /// <summary>Whether clients delete the keys of those who wait for a lock.</summary>
    public bool DropsWaiters { get; init; }

    /// <summary>Whether there are <see cref="Clients.DoubtOperations"/>.</summary>
    public bool LosesAnswers { get; init; }

    /// <summary>The weight of updates that read, change and write a key.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Updates { get; init; }

    /// <summary>The memory of a server. Even ids have half as much again. 0: no limit.</summary>
    public int MemoryBytes { get; init; }

    /// <summary>Whether a client lets a shard grow on a large node, and then moves it to a small one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool OutgrowsNodes { get; init; }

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

    /// <summary>Draws these clients, and returns the choices for their seed. It is short and dense.</summary>
    public static SeedChoices Choices(SeedChoices general, IDecisions choose)
    {
        var isFaultFree = choose.Choose("calm", 5) == 0;
        var others = choose.Choose("other groups", 10);
        var hasShards = others < 3;
        var isOneGroup = others > 5;
        var hasManyKeys = isOneGroup && choose.Choose("many keys", 12) == 11;
        // Users belong to a node with one store.
        var hasUsers = isOneGroup && !hasManyKeys && Often(choose, "users");
        var hasQuota = !hasManyKeys && choose.Choose("quota", 3) == 0;
        var hasLittleMemory = hasQuota && choose.Choose("little memory", hasShards ? 4 : 2) > 0;
        var isCrowded = choose.Choose("crowded Clerks", isFaultFree ? 2 : 3) == 1;
        var losesAnswers = !isFaultFree && isOneGroup && !hasManyKeys && choose.Choose("lost answers", 4) == 0;
        var keys = hasManyKeys ? ManyKeys : hasUsers ? KeysOfUsers : Pick(choose, "keys", 3, 13, 13, 40);
        var seed = general with
        {
            Operations = new OperationSettings
            {
                Keys = keys,
                Interval = general.ElectionTimeout / (hasManyKeys ? 1 : Pick(choose, "operations per time-out", 2, 4)),
                Past = Pick(choose, "past", 0, 1, 4),
                // Little memory has no room for the events of a large revision.
                Watches = hasLittleMemory ? 0 : Pick(choose, "watches", 0, 2, 5),
                Leases = Pick(choose, "leases", hasUsers ? 3 : 0, 3, 8),
                Locks = isCrowded && !isFaultFree ? 3 : Pick(choose, "locks", 0, 1, 3),
                Administration = Pick(choose, "administration", 0, 1, 1),
                IsFaultFree = isFaultFree,
                ChangesMembers = !isFaultFree && !hasShards && choose.Choose("members", 3) == 0,
                ShardFounders = Pick(choose, "founders", 1, 2, 3, 3),
                HasTally = others == 5,
                HasSlowTally = others == 5 && choose.Choose("slow tally", 3) > 0,
                HasTightServers = !isFaultFree && choose.Choose("tight servers", 4) == 3,
                HasCrowdedClerks = isCrowded,
                HasLoadBalancer = !isFaultFree && isOneGroup && !hasUsers && choose.Choose("load balancer", 2) == 1,
                Updates = 6,
                DropsWaiters = true,
                LosesAnswers = losesAnswers,
                // Memory is full before the quota is.
                MemoryBytes = hasLittleMemory ? Pick(choose, "memory", 8_000, 16_000) : 0,
                OutgrowsNodes = hasShards && hasLittleMemory,
            },
            Nodes = [3, 3, 3, 3, 3, 2, 1, 4, 5],
            Shards = hasShards ? Pick(choose, "shards", 1, 2, 3) : 0,
            SideGroups = others is 3 or 4 ? [1, 1, 2] : [0],
            Duration = [15],
            Faults = isFaultFree ? new()
                : losesAnswers ? FaultChoices.Absences(general.ElectionTimeout)
                : Fewer(general.Faults, hasShards, isOneGroup, hasLittleMemory),
            SnapshotRate = OneIn(3, 100_000),
            Mix = WorkloadMix.Unused,
            Clerks = [2, 3],
            ReadProbeEvery = [0],
            HistoryBytes = [1 << 26, 1 << 26, 200, 2_000],
            Limits = Small(general.Limits) with { StoreBytes = QuotaOf(hasQuota, hasShards && hasLittleMemory) },
            Sizes = SmallSizes.DrawLimits(general.Sizes, choose),
        };
        if (seed.Operations.HasTightServers)
            seed = WithSessionsOfSlowLog(seed);
        if (isFaultFree || hasManyKeys)
            seed = WithoutBottlenecks(seed);
        if (hasManyKeys)
            return WithManyKeys(seed);
        return hasUsers ? WithUsers(seed, choose) : seed;
    }

    /// <summary>Draws the limits and sizes of a store without a cluster.</summary>
    public static SeedConfiguration DrawForStoreAlone(SeedConfiguration seed, IDecisions choose)
    {
        var limits = Small(new()) with
        {
            KeyBytes = [32],
            ValueBytes = [15, 30, 1_500],
            TransactionOperations = [100],
            TransactionBytes = [15, 40, 5_000],
            StoreBytes = [0, 0, 4_500, 6_000],
            Sessions = [2, 100, 100, 100, 100],
            SessionSeconds = [0.004, 1, 1],
        };
        var sizes = SmallSizes.DrawLimits(seed.Sizes, choose);
        var storage = seed.Storage with { Limits = limits.Draw(choose), UnlikeServers = 0 };
        return seed with { Operations = null, Operator = null, Sizes = sizes, Storage = storage };
    }

    /// <summary>Applies <see cref="HasTightServers"/> and <see cref="MemoryBytes"/>.</summary>
    public KvServerOptions Configure(KvServerOptions old, SeedConfiguration seed)
    {
        var options = HasTightServers ? Tighten(old, seed.ClusterFaults.ConnectsSlowly) : old;
        if (MemoryBytes == 0)
            return options;
        var bytes = old.Replica.Raft.Id.Value % 2 == 1 ? MemoryBytes : MemoryBytes / 2 * 3;
        return options with { KeyValue = options.KeyValue with { Memory = new MemoryAccount(bytes) } };
    }

    /// <summary>
    /// A full log drops entries, so each may take a heartbeat. The shortest sessions would end before their first
    /// write, see <see cref="FaultChoices.LongestRoundTrip"/>.
    /// </summary>
    private static SeedChoices WithSessionsOfSlowLog(SeedChoices seed) => seed with
    {
        Limits = seed.Limits with
        {
            SessionSeconds = [.. seed.Limits.SessionSeconds.Select(seconds => Math.Max(seconds, 1))],
        },
    };

    private static KvServerOptions Tighten(KvServerOptions old, bool connectsSlowly) => old with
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
            // A connection must outlast the opening of the next one that a call needs.
            IdleTimeout = connectsSlowly ? old.Rpc.IdleTimeout : old.Replica.Raft.ElectionTimeout * 4,
        },
    };

    /// <summary>Keeps half of the faults. With all of them, few operations would succeed.</summary>
    private static FaultChoices Fewer(FaultChoices all, bool hasShards, bool isOneGroup, bool hasLittleMemory) =>
        all with
        {
            DropPercent = OneIn(2, all.DropPercent),
            PartitionEvery = OneIn(2, all.PartitionEvery),
            PauseEvery = OneIn(2, all.PauseEvery),
            DiskErrorEvery = OneIn(2, all.DiskErrorEvery),
            DiskHangEvery = OneIn(2, all.DiskHangEvery),
            LeaderFaultPercent = OneIn(4, 25, 45),
            StandsStill = OneIn(2, all.StandsStill),
            RivalPercent = OneIn(16, 10),
            AimsAtPairs = FaultChoices.MostSeeds,
            FullHeapEvery = hasLittleMemory ? [0, 5] : all.FullHeapEvery,
            // With shards, the first group is the controller, whose members the other nodes must find.
            MembershipEvery = hasShards ? [0] : OneIn(2, all.MembershipEvery),
            // These could cost another group its quorum.
            DiskLossAfter = isOneGroup ? OneIn(3, 4.0, 12) : [0],
            LosesLinksForGood = isOneGroup ? all.LosesLinksForGood : [false],
        };

    /// <summary>A shard can outgrow a node only if its quota has room for that.</summary>
    private static long[] QuotaOf(bool hasQuota, bool outgrowsNodes) =>
        outgrowsNodes ? [8_000, 32_000, 32_000] : hasQuota ? [4_000, 8_000] : [0];

    private static LimitChoices Small(LimitChoices general) => general with
    {
        KeyBytes = [32, 1024],
        ValueBytes = [30, 1_500, 1 << 20],
        ScanItems = [1, 2, 5, 1_000],
        ScanBytes = [1, 40, 1 << 20, 1 << 20],
        TransactionOperations = [5, 128, 128],
        TransactionBytes = [80, 1 << 20],
        PendingPerSession = [2, 1024, 1024],
    };

    private static SeedChoices WithoutBottlenecks(SeedChoices seed) => seed with
    {
        LowPriority = [0],
        PreVoters = [AllServers],
        QuorumCheckers = [AllServers],
        AppendBytes = [64 * 1024],
        InflightAppends = [64],
        InflightBytes = [1 << 20],
        UncommittedBytes = [1 << 20],
        SnapshotRate = [0],
        Limits = seed.Limits with { SessionSeconds = [600] },
    };

    /// <summary>The users are one value, which needs room. The model's pages do not count it.</summary>
    public static SeedChoices WithUsers(SeedChoices seed, IDecisions choose) => seed with
    {
        Operations = DrawGaps(seed.Operations!, choose) with
        {
            HasUsers = true,
            UsersChangeEvery = seed.ElectionTimeout * Pick(choose, "changes of users", 0, 2, 5),
            HasRuleBreaker = true,
        },
        Clerks = [3],
        UnlikeServers = [0],
        Limits = new() { SessionSeconds = seed.Limits.SessionSeconds, StoreBytes = seed.Limits.StoreBytes },
    };

    private static OperationSettings DrawGaps(OperationSettings old, IDecisions choose)
    {
        return choose.Choose("gaps", 3) > 0 ? old with { UnreadableKeys = TwoKeys(), UnwritableKeys = TwoKeys() } : old;

        int TwoKeys() => (1 << choose.Choose("key", KeysOfUsers)) | (1 << choose.Choose("key", KeysOfUsers));
    }

    /// <summary>Exceeds the default pages and nodes. Few operations and snapshots keep the run cheap.</summary>
    private static SeedChoices WithManyKeys(SeedChoices seed) => seed with
    {
        SnapshotEveryEntries = [40],
        ChunkBytes = [8 * 1024],
        SegmentKilobytes = [64],
        UnlikeServers = [0],
        ValuesOnDisk = [0],
        Limits = new() { TransactionOperations = [ManyKeys] },
    };
}
