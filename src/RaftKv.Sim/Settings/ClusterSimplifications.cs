using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Settings;

/// <summary>The steps that simplify the settings of a cluster, the most effective first.</summary>
internal static class ClusterSimplifications
{
    private const int NoSnapshots = 1_000_000;
    private const int FewEntries = 4;

    /// <summary>Each step simplifies one setting, or returns equal settings.</summary>
    public static IReadOnlyList<Func<SeedConfiguration, SeedConfiguration>> All { get; } =
    [
        old => old.Operator is { Grows: true } ? old : old with { SideGroups = 0, Shards = 0 },
        old => old.Nodes > 3 ? old with { Nodes = 3 } : old,
        old => old is { Nodes: > 1, Bottleneck: null, Operator: not { Grows: true } }
            ? old with { Nodes = old.Nodes - 1 }
            : old,
        old => old with { ClusterFaults = old.ClusterFaults with { UpgradesFrom = 0 } },
        old => old with { ClusterFaults = old.ClusterFaults with { TurnsTakeTime = false } },
        old => old with { ClusterFaults = old.ClusterFaults with { SpareDiskBytes = 0 } },
        old => old with { SpareBytesOfNewDisks = 0 },
        old => old with { FloodEvery = default },
        old => old with { SickMinority = null, Hiccup = null, RareBranch = null },
        Workload(old => old with { ReadProbeEvery = default }),
        Workload(old => old with { IdleEvery = default }),
        old => old with { VariesOptions = false },
        Raft(old => old with { LowPriority = 0 }),
        Raft(old => old with { PreVoters = -1, QuorumCheckers = -1 }),
        Raft(old => old with { LeaseReads = false }),
        Raft(old => old with { MaxAppendBytes = 64 * 1024, MaxInflightAppends = 64, MaxInflightBytes = 1 << 20 }),
        Raft(old => old with { MaxUncommittedBytes = 1 << 20 }),
        Raft(old => old with { SnapshotBytesPerSecond = 0 }),
        Storage(old => old with { SnapshotEveryEntries = NoSnapshots }),
        Storage(EarlierSnapshots),
        Storage(old => old with { SnapshotChunkBytes = 64 * 1024, SegmentBytes = 64 * 1024 }),
        Storage(old => old with { UnlikeServers = 0, Limits = new KvLimits() }),
        Storage(old => old with { Store = KvStoreKind.HashMap }),
        Workload(old => old with { LongValuePercent = 0 }),
        Storage(old => old with { ValuesOnDisk = 0, MemoryPressureEvery = default }),
        old => old with { Sizes = Sizes.Default },
        Workload(old => old with { Keys = 1 }),
    ];

    /// <summary>
    /// Takes snapshots after a few entries. Otherwise, a failure that needs a snapshot also needs many operations.
    /// </summary>
    private static StorageSettings EarlierSnapshots(StorageSettings old) => old.SnapshotEveryEntries == NoSnapshots
        ? old
        : old with { SnapshotEveryEntries = FewEntries, SnapshotLogPercent = 0, TrailingEntries = 0 };

    private static Func<SeedConfiguration, SeedConfiguration> Workload(Func<WorkloadSettings, WorkloadSettings> step) =>
        old => old with { Workload = step(old.Workload) };

    private static Func<SeedConfiguration, SeedConfiguration> Raft(Func<RaftSettings, RaftSettings> step) =>
        old => old with { Raft = step(old.Raft) };

    private static Func<SeedConfiguration, SeedConfiguration> Storage(Func<StorageSettings, StorageSettings> step) =>
        old => old with { Storage = step(old.Storage) };
}
