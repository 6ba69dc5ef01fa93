using System.Text.Json.Serialization;
using RaftKv.KeyValue;
using RaftKv.Sim.Acts;
using RaftKv.Sim.World;
using RaftKv.Wire;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>The operator of a seed.</summary>
internal sealed record OperatorSettings
{
    /// <summary>How many things the operator does, one after the other.</summary>
    public required int Acts { get; init; }

    /// <summary>The newest protocol version of the first nodes. The operator upgrades older ones.</summary>
    public required int FirstProtocol { get; init; }

    /// <summary>The percentage of commands in which a disk fails or the machine crashes.</summary>
    [JsonPropertyName("mishapPercent")]
    public required int CommandFaultPercent { get; init; }

    /// <summary>Whether the nodes run with etcd's flags; see <see cref="EtcdFlagActs"/>.</summary>
    public bool UsesEtcdFlags { get; init; }

    /// <summary>Whether some acts are <see cref="UnrestActs"/>.</summary>
    public bool ActsInUnrest { get; init; }

    /// <summary>Whether the acts draw their <see cref="Sim.Acts.Ordering"/>.</summary>
    public bool VariesOrder { get; init; }

    /// <summary>Whether the nodes begin with <c>serve</c>, and get etcd's flags with their upgrade.</summary>
    public bool ChangesToEtcdFlags() => UsesEtcdFlags && FirstProtocol < ProtocolVersions.Supported.Newest;

    /// <summary>Adds an operator to the settings of a cluster.</summary>
    public static SeedConfiguration Draw(SeedConfiguration cluster, IDecisions choose)
    {
        var shards = Pick(choose, "shards", 0, 0, 0, 0, 1, 2, 3);
        var usesEtcdFlags = shards == 0 && choose.Choose("etcd's flags", 4) == 3;
        // Neither etcd's clients nor users work with shards.
        var hasEtcdClients = shards == 0 && choose.Choose("etcd's clients", 4) == 3;
        var hasUsers = shards == 0 && !hasEtcdClients && !usesEtcdFlags && choose.Choose("users", 3) == 2;
        var hasEveryOperation = hasUsers || (!hasEtcdClients && Often(choose, "every operation"));
        var newest = ProtocolVersions.Supported.Newest;
        // The first release with shards, users and the etcd API has this protocol.
        var oldest = shards > 0 || hasEtcdClients || hasUsers ? ProtocolVersions.WithTraces : 1;
        var beginsOlder = choose.Choose("old release", 3) == 2;
        var electionTimeout = TimeSpan.FromMilliseconds(Pick(choose, "election time-out", 200, 300));
        // Some acts need a quiet cluster. So half of the seeds have only the operator's own accidents.
        var isFaultFree = Often(choose, "calm");
        var drawn = cluster with
        {
            Operator = new OperatorSettings
            {
                UsesEtcdFlags = usesEtcdFlags,
                VariesOrder = true,
                ActsInUnrest = Often(choose, "unrest"),
                Acts = shards > 0 || usesEtcdFlags ? 4 : 6,
                FirstProtocol = beginsOlder ? oldest + choose.Choose("protocol", newest - oldest) : newest,
                CommandFaultPercent = Pick(choose, "mishaps", 0, 50, 50, 75),
            },
            // kubeadm begins with one member.
            Nodes = usesEtcdFlags
                ? Pick(choose, "founders", 3, 3, 2, 1)
                : Pick(choose, "nodes", 3, 3, 3, 3, 3, 2, 1),
            Shards = shards,
            SideGroups = 0,
            ClusterFaults = isFaultFree ? new() : DrawFaults(electionTimeout, choose),
            Operations = hasEveryOperation ? DrawOperations(electionTimeout, choose) : null,
            Faults = DrawFaults(cluster.Faults, isFaultFree, choose) with { TimeScale = electionTimeout },
            Workload = cluster.Workload with
            {
                Clerks = 2,
                CallersPerClerk = 2,
                Mix = cluster.Workload.Mix with { Past = 10, Locks = 5 },
                AttemptTimeout = electionTimeout * 2,
                LongValuePercent = 10,
                ReadProbeEvery = electionTimeout * Pick(choose, "read probes", 0, 1),
                Keys = Pick(choose, "keys", 3, 8),
                ThinkTime = TimeSpan.FromMilliseconds(Pick(choose, "think time", 100, 200)),
            },
            Raft = cluster.Raft with
            {
                HeartbeatInterval = electionTimeout / 3,
                // Without these two, a removed node disturbs the others.
                PreVoters = -1,
                QuorumCheckers = -1,
                MaxAppendBytes = Math.Max(cluster.Raft.MaxAppendBytes, 1024),
                MaxInflightBytes = 1 << 20,
                MaxUncommittedBytes = 1 << 20,
                SnapshotBytesPerSecond = 0,
            },
            Storage = cluster.Storage with
            {
                SnapshotEveryEntries = Pick(choose, "snapshot interval", 10, 40, 1_000_000),
                SnapshotChunkBytes = Pick(choose, "chunk bytes", 500, 2000, 64 * 1024),
                SegmentBytes = Pick(choose, "segment bytes", 4, 8, 16) * 1024,
                Limits = new KvLimits(),
                UnlikeServers = 0,
                ValuesOnDisk = 0,
            },
        };
        if (hasEtcdClients)
            return EtcdSettings.DrawForOperator(drawn, choose);
        return hasUsers ? OperationSettings.WithUsers(drawn, choose) : drawn;
    }

    /// <summary>Leaves the members, the leadership and the shards to the operator.</summary>
    private static OperationSettings DrawOperations(TimeSpan electionTimeout, IDecisions choose) => new()
    {
        Keys = 13,
        Interval = electionTimeout * 2 / 3,
        Past = 1,
        Watches = Pick(choose, "watches", 2, 5),
        Leases = Pick(choose, "leases", 3, 8),
        Locks = Pick(choose, "locks", 0, 1),
        Administration = 0,
    };

    private static ClusterFaultSettings DrawFaults(TimeSpan electionTimeout, IDecisions choose) => new()
    {
        AimedAt = DrawMoments(choose),
        LeaderFaultPercent = Pick(choose, "leader faults", 0, 0, 0, 25),
        SlowLinkEvery = electionTimeout * Pick(choose, "slow links", 0, 0, 0, 4),
        TransferEvery = electionTimeout * Pick(choose, "transfers", 0, 0, 0, 3),
    };

    private static FaultSettings DrawFaults(FaultSettings drawn, bool isFaultFree, IDecisions choose)
    {
        var quiet = new FaultSettings
        {
            Duration = TimeSpan.FromSeconds(Pick(choose, "duration", 2, 4)),
            Delivery = drawn.Delivery,
            Latency = TimeSpan.FromMicroseconds(Pick(choose, "latency", 300, 1000, 3000)),
            FlushLatency = TimeSpan.FromMicroseconds(Pick(choose, "flush latency", 100, 500, 2000)),
        };
        return isFaultFree ? quiet : quiet with
        {
            Duplicate = drawn.Duplicate,
            Reorder = drawn.Reorder,
            Break = drawn.Break,
            PartitionEvery = Every("partitions"),
            CrashEvery = Every("crashes"),
            PowerLossPercent = Pick(choose, "power losses", 50, 100),
            PauseEvery = Every("pauses"),
            DiskErrorEvery = Every("disk errors"),
            FailsFlushes = true,
            ClockFaults = drawn.ClockFaults,
        };

        TimeSpan Every(string fault) => TimeSpan.FromMilliseconds(Pick(choose, fault, 0, 0, 400, 1000));
    }
}
