using System.Text.Json.Serialization;
using RaftKv.Sim.Procedures;
using RaftKv.Sim.World;
using RaftKv.Wire;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>The operator of a seed.</summary>
internal sealed record OperatorSettings
{
    /// <summary>The heap of each node in a store that <see cref="Grows"/>.</summary>
    public const int GrownHeapBytes = 300_000;

    /// <summary>How many things the operator does, one after the other.</summary>
    [JsonPropertyName("acts")]
    public required int Procedures { get; init; }

    /// <summary>The newest protocol version of the first nodes. The operator upgrades older ones.</summary>
    public required int FirstProtocol { get; init; }

    /// <summary>The percentage of commands in which a disk fails or the machine crashes.</summary>
    [JsonPropertyName("mishapPercent")]
    public required int CommandFaultPercent { get; init; }

    /// <summary>Whether the nodes run with etcd's flags; see <see cref="EtcdFlagProcedures"/>.</summary>
    public bool UsesEtcdFlags { get; init; }

    /// <summary>Whether three procedures meet unrest. Only saved schedules have this setting.</summary>
    [JsonPropertyName("actsInUnrest")]
    public bool WorksInUnrest { get; init; }

    /// <summary>Whether the procedures draw their <see cref="Sim.Procedures.Ordering"/>.</summary>
    public bool VariesOrder { get; init; }

    /// <summary>Whether some procedures are <see cref="SalvageProcedures"/>.</summary>
    public bool Salvages { get; init; }

    /// <summary>Whether some procedures are <see cref="LostLogProcedures"/>.</summary>
    public bool LosesLogs { get; init; }

    /// <summary>Whether some procedures are <see cref="EtcdFlagProcedures.LoseTwoFounders"/>.</summary>
    /// <remarks>Only saved schedules have this setting.</remarks>
    public bool LosesFounders { get; init; }

    /// <summary>False in the saved schedules that may run <see cref="EtcdFlagProcedures.LoseDirectory"/>.</summary>
    public bool KeepsDirectories { get; init; }

    /// <summary>Whether any procedure may meet unrest, and a <see cref="LastingLearner"/>.</summary>
    public bool IsUntidy { get; init; }

    /// <summary>Whether the store outgrows its nodes; see <see cref="GrownStoreProcedures"/>.</summary>
    public bool Grows { get; init; }

    /// <summary>Whether that store has a few large tags; see <see cref="UnevenStoreProcedures"/>.</summary>
    public bool IsUneven { get; init; }

    /// <summary>Whether the nodes begin with <c>serve</c>, and get etcd's flags with their upgrade.</summary>
    public bool ChangesToEtcdFlags() => UsesEtcdFlags && FirstProtocol < ProtocolVersions.Supported.Newest;

    /// <summary>Draws an operator and its clients, and returns the choices for their seed.</summary>
    public static SeedChoices Choices(IDecisions choose)
    {
        var shards = Pick(choose, "shards", 0, 0, 0, 0, 1, 2, 3);
        var usesEtcdFlags = shards == 0 && choose.Choose("etcd's flags", 4) == 3;
        // Neither etcd's clients nor users work with shards.
        var hasEtcdClients = shards == 0 && choose.Choose("etcd's clients", 3) == 2;
        var hasUsers = shards == 0 && !hasEtcdClients && !usesEtcdFlags && choose.Choose("users", 3) == 2;
        var hasEveryOperation = hasUsers || (!hasEtcdClients && Often(choose, "every operation"));
        var beginsOlder = choose.Choose("old release", 3) == 2;
        var electionTimeout = TimeSpan.FromMilliseconds(Pick(choose, "election time-out", 200, 300));
        // Some procedures need a quiet cluster. So half of the seeds have only the operator's own accidents.
        var isFaultFree = Often(choose, "calm");
        var mayHostClass = shards == 0 && !(usesEtcdFlags || hasEtcdClients || hasEveryOperation);
        var seed = new SeedChoices(electionTimeout)
        {
            Operator = new OperatorSettings
            {
                UsesEtcdFlags = usesEtcdFlags,
                VariesOrder = true,
                Salvages = shards == 0,
                LosesLogs = true,
                KeepsDirectories = true,
                IsUntidy = Often(choose, "untidy"),
                Procedures = shards > 0 || usesEtcdFlags ? 4 : 6,
                FirstProtocol = beginsOlder ? ProtocolVersions.Supported.Oldest : ProtocolVersions.Supported.Newest,
                CommandFaultPercent = Pick(choose, "mishaps", 0, 50, 50, 75),
            },
            // kubeadm begins with one member.
            Nodes = usesEtcdFlags ? [3, 3, 2, 1] : [3, 3, 3, 3, 3, 2, 1],
            Shards = shards,
            HostsClass = mayHostClass && choose.Choose("class", 4) > 0,
            Operations = hasEveryOperation ? DrawOperations(electionTimeout, choose) : null,
            Duration = [8, 16],
            Faults = (isFaultFree ? new() : Faults) with
            {
                Delivery = FaultChoices.Links.Delivery,
                LatencyMs = [0.3, 1, 3],
                FlushMs = [0.1, 0.5, 2],
            },
            Clerks = [2],
            Callers = [2],
            Mix = hasEveryOperation ? WorkloadMix.Unused : null,
            PastPercent = [10],
            LeasePercent = [5],
            AttemptTimeout = [2],
            LongValuePercent = [10],
            ReadProbeEvery = [0, 1],
            Keys = [3, 8],
            ThinkTime = [0.4, 0.8],
            Heartbeats = [3],
            AppendBytes = [1024, 1024, 64 * 1024],
            InflightBytes = [1 << 20],
            UncommittedBytes = [1 << 20],
            SnapshotRate = OneIn(4, 100_000),
            SnapshotEveryEntries = [10, 40, 1_000_000],
            ChunkBytes = [500, 2000, 64 * 1024],
            SegmentKilobytes = [4, 8, 16],
            Limits = new() { SessionSeconds = [600, 600, 3] },
            UnlikeServers = [0],
            ValuesOnDisk = OneIn(3, SomeServers),
        };
        if (shards > 0 && choose.Choose("grows", 4) == 3)
            return Often(choose, "uneven") ? Uneven(Grown(seed)) : Grown(seed);
        if (hasEtcdClients)
            return EtcdSettings.ChoicesForOperator(seed, choose);
        return hasUsers ? OperationSettings.WithUsers(seed, choose) : seed;
    }

    /// <summary>The clients write little, so the operator's own keys decide how full the nodes are.</summary>
    private static SeedChoices Grown(SeedChoices seed) => seed with
    {
        Operator = seed.Operator! with
        {
            Grows = true,
            IsUntidy = false,
            Procedures = 3,
            FirstProtocol = ProtocolVersions.Supported.Newest,
        },
        Nodes = [GrownStoreProcedures.Copies],
        Shards = GrownStoreProcedures.Size,
        Operations = null,
        Mix = null,
        Duration = [16, 48],
        LongValuePercent = [0],
        ThinkTime = [2],
        AppendBytes = [64 * 1024],
        ChunkBytes = [8 * 1024, 64 * 1024],
        SegmentKilobytes = [64],
        SnapshotRate = [0],
        ValuesOnDisk = [0],
    };

    private static SeedChoices Uneven(SeedChoices grown) => grown with
    {
        Operator = grown.Operator! with { IsUneven = true, Procedures = 2 },
        Shards = UnevenStoreProcedures.Shards,
        // No value moves to the disk here, so a long history would keep the heap of deleted keys.
        HistoryBytes = [3_000],
        Sizes = grown.Sizes with
        {
            HistoryBlockBytes = UnevenStoreProcedures.HistoryBlockBytes,
            FewChangedBytes = UnevenStoreProcedures.HistoryBlockBytes,
        },
        Limits = grown.Limits with { StoreBytes = [0, UnevenStoreProcedures.QuotaBytes] },
    };

    /// <summary>Leaves the members, the leadership and the shards to the operator.</summary>
    public static OperationSettings DrawOperations(TimeSpan electionTimeout, IDecisions choose) => new()
    {
        Keys = 13,
        Interval = electionTimeout * 2 / 3,
        Past = 1,
        Watches = Pick(choose, "watches", 2, 5),
        Leases = Pick(choose, "leases", 3, 8),
        Locks = Pick(choose, "locks", 0, 1),
        Administration = 0,
        HasTightServers = choose.Choose("tight servers", 6) == 0,
        HasCrowdedClerks = choose.Choose("crowded Clerks", 3) == 0,
    };

    /// <summary>The operator changes the members, replaces disks and upgrades, so no fault does.</summary>
    private static FaultChoices Faults => FaultChoices.Background with
    {
        Upgrades = [false],
        DropPercent = OneIn(6, 1),
        PartitionEvery = OneIn(2, 1.6, 4),
        CrashEvery = OneIn(2, 1.6, 4),
        PowerLossPercent = [50, 100],
        PauseEvery = OneIn(2, 1.6, 4),
        DiskErrorEvery = OneIn(2, 1.6, 4),
        DiskHangEvery = OneIn(5, 8.0),
        LeaderFaultPercent = OneIn(4, 25),
        SlowLinkEvery = OneIn(4, 4.0),
        TransferEvery = OneIn(4, 3.0),
        WaitsPerFault = FaultChoices.All.WaitsPerFault,
        FileChangesPerCrash = FaultChoices.All.FileChangesPerCrash,
        AimsAtPairs = FaultChoices.All.AimsAtPairs,
        AimsAtMoments = FaultChoices.All.AimsAtMoments,
    };
}
