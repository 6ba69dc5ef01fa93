using RaftKv.Consensus;
using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>
/// Machines whose disks never grow, and a store that fills them. All sizes of files are those of a real node, divided
/// by 4,096: a segment has 4 KiB instead of 16 MiB.
/// </summary>
internal sealed record FixedDiskSettings
{
    public const int SegmentBytes = 4096;
    public const int HistoryBytes = 4 * SegmentBytes;

    /// <summary>The number of keys for which the operator has sized the disks.</summary>
    public const int Keys = 80;

    public const int ValueBytes = 1000;

    /// <summary>How many founders have a smaller disk than the manual asks for: none, one or all.</summary>
    public int SmallDisks { get; init; }

    /// <summary>Whether the clients compact the history, as in etcd, where only the quota raises an alarm.</summary>
    public bool RaisesAlarms { get; init; }

    /// <summary>Whether the heap limits the log to a third of the store. Otherwise it has no limit.</summary>
    public bool HasSmallHeap { get; init; }

    /// <summary>Whether one command deletes all that has to go, so that no compaction can drop its values.</summary>
    public bool DeletesAtOnce { get; init; }

    /// <summary>The shortage with which the seed begins; null: none.</summary>
    public ShortageSettings? Shortage { get; init; }

    public static SeedConfiguration Draw(IDecisions choose)
    {
        var shards = choose.One(OneIn(3, 4, 8), "shards");
        var seed = Choices(TimeSpan.FromMilliseconds(300), shards).Draw(choose);
        var hasBackups = choose.Choose("backups", 3) == 0 && shards == 0;
        return seed with
        {
            GivesUpSoon = true,
            Sizes = Sizes.Default with
            {
                MovedBytes = SegmentBytes / 16,
                UnflushedBytes = SegmentBytes,
                ShrunkBytes = SegmentBytes,
                FewChangedBytes = 1,
                SnapshotBlockBytes = ValueBytes,
                ChunksOfSmallState = 1,
            },
            ClusterFaults = seed.ClusterFaults with { BackupEvery = hasBackups ? seed.ElectionTimeout * 6 : default },
            FixedDisks = new FixedDiskSettings
            {
                SmallDisks = Pick(choose, "small disks", 0, 0, 1, seed.Nodes),
                RaisesAlarms = Often(choose, "alarms") && shards == 0,
                HasSmallHeap = Often(choose, "small heap"),
                DeletesAtOnce = Often(choose, "deletes at once") && shards == 0,
                Shortage = ShortageSettings.Draw(choose),
            },
        };
    }

    private static SeedChoices Choices(TimeSpan electionTimeout, int shards) => new(electionTimeout)
    {
        Kind = SeedKind.FixedDisks,
        Nodes = [3, 3, 3, 3, 1],
        Shards = shards,
        Duration = [30],
        Faults = new()
        {
            LatencyMs = [0.3, 1],
            FlushMs = [0.1, 1],
            CrashEvery = [4, 8],
            PartitionEvery = OneIn(3, 8.0),
            PauseEvery = OneIn(3, 8.0),
            DiskErrorEvery = OneIn(3, 4.0),
            SlowLinkEvery = OneIn(3, 8.0),
            TransferEvery = OneIn(3, 6.0),
            MembershipEvery = shards > 0 ? [0] : OneIn(3, 6.0),
        },
        AppendBytes = [SegmentBytes],
        InflightAppends = [64],
        InflightBytes = [SegmentBytes],
        UncommittedBytes = [1 << 20],
        SnapshotRate = [0, 200_000],
        LowPriority = [0],
        PreVoters = [AllServers],
        QuorumCheckers = [AllServers],
        LeaseReads = [false],
        SnapshotEveryEntries = [12, 1_000_000],
        SnapshotLogPercent = [50],
        TrailingEntries = [shards > 0 ? 1000 : 4],
        ChunkBytes = [SegmentBytes],
        SegmentKilobytes = [SegmentBytes / 1024],
        HistoryBytes = [HistoryBytes],
        UnlikeServers = [0],
        ValuesOnDisk = OneIn(4, AllServers),
        Limits = new(),
    };
}
