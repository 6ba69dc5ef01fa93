using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Settings;

/// <summary>
/// Draws the settings that sweeps and benchmarks begin with. The order of the choices determines the settings of every
/// seed, so it does not follow their groups. Add new choices at the end of <see cref="SeedConfiguration.Draw"/>.
/// </summary>
internal static class Swarm
{
    public static SeedConfiguration Draw(IDecisions choose)
    {
        var drawn = DrawIndependent(choose);
        // When leaders change quickly, single entries make a difference: send them one by one.
        if (drawn.ClusterFaults.LeaderFaultPercent > 0 && Often(choose, "one by one"))
        {
            drawn = drawn with
            {
                Raft = drawn.Raft with { MaxAppendBytes = 1, MaxInflightAppends = 1 },
                Workload = drawn.Workload with
                {
                    ReadProbeEvery = TimeSpan.FromMilliseconds((int)drawn.ElectionTimeout.TotalMilliseconds / 4),
                },
            };
        }

        drawn = drawn with
        {
            Storage = drawn.Storage with
            {
                SnapshotLogPercent = Pick(choose, "log before a snapshot", 0, 50),
                // Snapshots contain the history. At a low rate, a long one would take more time than the run.
                MaxHistoryBytes = drawn.Raft.SnapshotBytesPerSecond > 0 ? 10_000 : drawn.Storage.MaxHistoryBytes,
            },
        };
        // A cluster of fewer than three servers cannot survive a lost disk, and changes of members may leave two.
        if (drawn.ClusterFaults.MembershipEvery != default || drawn.Nodes < 3)
            drawn = drawn with { ClusterFaults = drawn.ClusterFaults with { DiskLossAfter = default } };
        // Both keep a removed server, which may not know about its removal, from disturbing (dissertation §4.2.3).
        var removes = drawn.ClusterFaults.MembershipEvery != default || drawn.ClusterFaults.DiskLossAfter != default;
        return removes ? drawn with { Raft = drawn.Raft with { PreVoters = -1, QuorumCheckers = -1 } } : drawn;
    }

    /// <summary>Draws the moments of a seed: none in half of the seeds, and each fourth one in the others.</summary>
    public static Moment DrawMoments(IDecisions choose) => Often(choose, "aimed faults")
        ? Enum.GetValues<Moment>().Where(_ => choose.Choose("moment", 4) == 3).Aggregate(Moment.None, (a, b) => a | b)
        : Moment.None;

    public static bool Often(IDecisions choose, string fault) => choose.Choose(fault, 2) == 1;

    public static T Pick<T>(IDecisions choose, string site, params ReadOnlySpan<T> values) =>
        values[choose.Choose(site, values.Length)];

    /// <summary>Draws one of some choices, each in proportion to its weight.</summary>
    public static T Weighted<T>(IDecisions choose, string site, IReadOnlyList<(int Weight, T Choice)> choices)
    {
        var drawn = choose.Choose(site, choices.Sum(each => each.Weight));
        var position = 0;
        for (; drawn >= choices[position].Weight; position++)
            drawn -= choices[position].Weight;
        return choices[position].Choice;
    }

    private static SeedConfiguration DrawIndependent(IDecisions choose)
    {
        var mix = WorkloadMix.Draw(choose);
        var leaseReads = Often(choose, "lease reads");
        // Short sessions lead to many unknown outcomes, and those make the checker's search long.
        var sessionMs = Pick(choose, "session time-out", 600_000, 10_000, 1_000, mix.NeedsSearch ? 1_000 : 200);
        var electionMs = Pick(choose, "election time-out", 150, 200, 300, 500);
        var nodes = Pick(choose, "nodes", 3, 3, 3, 5, 5, 5, 4, 7, 2, 1);
        var clerks = 1 + choose.Choose("clerks", mix.NeedsSearch ? 3 : 6);
        var callers = mix.NeedsSearch ? Pick(choose, "callers", 1, 2) : Pick(choose, "callers", 1, 1, 2, 4);
        var keys = Pick(choose, "keys", 1, 2, 3, 5, 10);
        var duration = TimeSpan.FromSeconds(Pick(choose, "duration", 5, 10, 20));
        var thinkTime = TimeSpan.FromMilliseconds(Pick(choose, "think time", 50, 100, 200));
        var faults = DrawFaults(choose, leaseReads);
        var heartbeatMs = electionMs / Pick(choose, "heartbeats", 3, 4, 5);
        // The longer time-out covers two elections.
        var attemptMs = electionMs * Pick(choose, "attempt time-out", 2, 5);
        var appendBytes = Pick(choose, "append bytes", 1, 64, 1024, 64 * 1024);
        var inflightAppends = Pick(choose, "in flight", 1, 4, 64);
        var inflightBytes = Pick(choose, "bytes in flight", 1, 200, 1 << 20);
        var uncommittedBytes = Pick(choose, "uncommitted bytes", 100, 1000, 1 << 20, 1 << 20);
        var snapshotRate = Pick(choose, "snapshot rate", 0, 0, 5000, 50_000);
        var storage = DrawStorage(choose, sessionMs);
        var leaderFaults = Often(choose, "leader faults") ? Pick(choose, "leader faults", 50, 75, 90) : 0;
        var transferEvery = Interval(choose, "transfers", 200, 600, 1500);
        var raft = new RaftSettings
        {
            HeartbeatInterval = TimeSpan.FromMilliseconds(heartbeatMs),
            MaxAppendBytes = appendBytes,
            MaxInflightAppends = inflightAppends,
            MaxInflightBytes = inflightBytes,
            MaxUncommittedBytes = uncommittedBytes,
            SnapshotBytesPerSecond = snapshotRate,
            LowPriority = Pick(choose, "low priority", 0, 0, 1, 2),
            PreVoters = Servers(choose, "pre-vote"),
            QuorumCheckers = leaseReads ? -1 : Servers(choose, "check quorum"),
            LeaseReads = leaseReads,
            ClockDriftPercent = Pick(choose, "clock drift", 0, 0, 20, 50),
        };
        var logReads = Pick(choose, "reads through the log", 0, 20, 100);
        var anyServerReads = Pick(choose, "reads of any server", 0, 50, 90);
        var staleReads = Pick(choose, "stale reads", 0, 20);
        var membershipEvery = Interval(choose, "membership", 200, 600, 1500);
        return new SeedConfiguration
        {
            Nodes = nodes,
            Raft = raft,
            Storage = storage with
            {
                UnlikeServers = Pick(choose, "unlike servers", 0, 0, choose.Choose("unlike servers", 256)),
            },
            ClusterFaults = new ClusterFaultSettings
            {
                LeaderFaultPercent = leaderFaults,
                TransferEvery = transferEvery,
                MembershipEvery = membershipEvery,
                SlowLinkEvery = Interval(choose, "slow links", 500, 1000, 2000),
                DiskLossAfter = choose.Choose("disk loss", 4) == 3
                    ? TimeSpan.FromMilliseconds(Pick(choose, "disk loss", 1000, 3000)) : default,
            },
            Workload = new WorkloadSettings
            {
                Clerks = clerks,
                CallersPerClerk = callers,
                Keys = keys,
                ThinkTime = thinkTime,
                Mix = mix,
                AttemptTimeout = TimeSpan.FromMilliseconds(attemptMs),
                LogReadPercent = logReads,
                AnyServerPercent = anyServerReads,
                StaleReadPercent = staleReads,
                ReadProbeEvery = Often(choose, "read probes") || leaseReads
                    ? TimeSpan.FromMilliseconds(electionMs / (leaseReads ? 8 : 2)) : default,
                LongValuePercent = Pick(choose, "long values", 0, 0, 10, 40),
            },
            Faults = faults with
            {
                Duration = duration,
                TimeScale = TimeSpan.FromMilliseconds(electionMs),
                DiskHangEvery = Interval(choose, "disk hangs", 1000, 3000),
            },
        };
    }

    private static FaultSettings DrawFaults(IDecisions choose, bool leaseReads) => new()
    {
        Delivery = (DeliveryMode)choose.Choose("delivery", 3),
        Latency = TimeSpan.FromMicroseconds(Pick(choose, "latency", 300, 1000, 3000, 10_000)),
        Drop = UpTo(choose, "drop", 10, 100),
        Duplicate = UpTo(choose, "duplicate", 20, 100),
        Reorder = UpTo(choose, "reorder", 20, 100),
        Break = UpTo(choose, "break", 20, 10_000),
        PartitionEvery = Interval(choose, "partitions", 500, 1000, 2000),
        CrashEvery = Interval(choose, "crashes", 300, 800, 2000),
        PowerLossPercent = Pick(choose, "power losses", 0, 50, 100),
        PauseEvery = Interval(choose, "pauses", 500, 1500, 3000),
        // Only clocks can break a lease.
        ClockFaults = Often(choose, "clock faults") || leaseReads,
        DiskErrorEvery = Interval(choose, "disk errors", 500, 1500, 4000),
        FailsFlushes = true,
        FlushLatency = TimeSpan.FromMicroseconds(Pick(choose, "flush latency", 100, 500, 2000, 10_000)),
    };

    private static StorageSettings DrawStorage(IDecisions choose, int sessionMs) => new()
    {
        SnapshotEveryEntries = Pick(choose, "snapshot interval", 10, 40, 150, 1_000_000),
        TrailingEntries = Pick(choose, "trailing entries", 0, 5, 50),
        SnapshotChunkBytes = Pick(choose, "chunk bytes", 100, 1000, 64 * 1024),
        SegmentBytes = Pick(choose, "segment bytes", 8, 16, 64) * 1024,
        Store = (KvStoreKind)choose.Choose("store", 2),
        Limits = new KvLimits
        {
            // Fewer sessions than Clerks work only if abandoned sessions expire soon.
            MaxSessions = sessionMs <= 1000 ? Pick(choose, "sessions", 10_000, 4) : 10_000,
            SessionTimeout = TimeSpan.FromMilliseconds(sessionMs),
            MaxValueBytes = Pick(choose, "value bytes", 1024 * 1024, 1024 * 1024, 60),
        },
    };

    /// <summary>Draws the mean time between faults of one kind. Half of the seeds have none.</summary>
    private static TimeSpan Interval(IDecisions choose, string fault, params ReadOnlySpan<int> milliseconds) =>
        Often(choose, fault) ? TimeSpan.FromMilliseconds(Pick(choose, fault, milliseconds)) : default;

    /// <summary>Draws a set of servers: usually all, sometimes some or none.</summary>
    private static int Servers(IDecisions choose, string site) =>
        Pick(choose, site, -1, -1, choose.Choose(site, 256), 0);

    private static Ratio UpTo(IDecisions choose, string fault, int numeratorMax, int denominator) =>
        Often(choose, fault) ? new Ratio(1 + choose.Choose(fault, numeratorMax), denominator) : Ratio.Zero;
}
