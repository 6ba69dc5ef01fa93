using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>
/// Divides the seeds of a sweep among the parts of the product. Some kinds set all options and faults that stress one
/// mechanism together, because independent choices rarely do.
/// </summary>
internal static class SeedKinds
{
    /// <summary>The kinds that suit any state machine, each with its percentage of a sweep's seeds.</summary>
    private static readonly (int Percent, Kind Kind)[] _plain =
    [
        (4, new(SeedKind.General, WithLongTurns)),
        (8, new(SeedKind.Snapshots, (general, choose) => WithLongTurns(Snapshots(general, choose), choose))),
        (5, new(SeedKind.ReadLeases, ReadLeases)),
        (6, new(SeedKind.Members, Members)),
        (6, new(SeedKind.Rivals, Rivals)),
        (2, new(SeedKind.HeldReplies, (general, _) => Alone(general, nodes: 5).WithHeldReplies())),
        (2, new(SeedKind.HangingDisk, HangingDisk)),
        (1, new(SeedKind.Hours, (general, _) => Alone(general, nodes: 3).WithHours())),
        (3, new(SeedKind.Refusals, Refusals)),
        (2, new(SeedKind.SlowConnects, (general, _) => SlowConnects(general))),
    ];

    private static readonly (int Percent, Kind Kind)[] _all =
    [
        (21, new(SeedKind.Etcd, EtcdSettings.Draw)),
        (25, new(SeedKind.Operations, OperationSettings.Draw)),
        (15, new(SeedKind.Operator, OperatorSettings.Draw)),
        .. _plain,
    ];

    /// <summary>Draws the settings of a sweep's seed.</summary>
    public static SeedConfiguration Draw(IDecisions choose) =>
        ClassSettings.Draw(CommonConditions.Draw(Draw(Weighted(choose, "kind", _all), choose), choose), choose);

    /// <summary>Draws the settings of a seed that tests a user's class, and not the servers.</summary>
    public static SeedConfiguration DrawForClass(IDecisions choose) =>
        ClassSettings.WithoutOlderServers(Draw(Weighted(choose, "kind", _plain), choose)) with { HostsClass = true };

    private static SeedConfiguration Draw(Kind kind, IDecisions choose)
    {
        var general = SeedConfiguration.Draw(choose) with
        {
            Kind = kind.Name,
            GivesUpSoon = kind.Name != SeedKind.Hours && choose.Choose("gives up soon", 5) > 0,
            Sizes = SmallSizes.Draw(Sizes.Default, choose),
        };
        return kind.Narrow(Short(general), choose);
    }

    private static SeedConfiguration SlowConnects(SeedConfiguration drawn) =>
        drawn with { ClusterFaults = drawn.ClusterFaults with { ConnectsSlowly = true } };

    /// <summary>One hang, and the time to check that the cluster goes on.</summary>
    private static SeedConfiguration HangingDisk(SeedConfiguration drawn, IDecisions choose)
    {
        var hanging = Alone(drawn, Pick(choose, "nodes", 3, 3, 5)).WithHangingDisksOnly();
        return hanging with { Faults = hanging.Faults with { Duration = hanging.ElectionTimeout * 34 } };
    }

    private static SeedConfiguration WithLongTurns(SeedConfiguration drawn, IDecisions choose) =>
        choose.Choose("long turns", 3) < 2
            ? drawn
            : drawn with { ClusterFaults = drawn.ClusterFaults with { LongTurnsEvery = drawn.ElectionTimeout * 4 } };

    /// <summary>
    /// Limits the work of a seed. Two short runs with different settings find more than one that is twice as long.
    /// </summary>
    private static SeedConfiguration Short(SeedConfiguration drawn) => drawn with
    {
        Faults = drawn.Faults with { Duration = drawn.Faults.Duration * (drawn.Nodes > 5 ? 0.25 : 0.35) },
        Workload = drawn.Workload with
        {
            CallersPerClerk = Math.Min(drawn.Workload.CallersPerClerk, 8 / drawn.Workload.Clerks),
        },
    };

    /// <summary>One group on a given number of servers, without faults that last.</summary>
    private static SeedConfiguration Alone(SeedConfiguration drawn, int nodes) => drawn with
    {
        Nodes = nodes,
        ClusterFaults = drawn.ClusterFaults with { StandsStill = false, LosesLinksForGood = false },
    };

    /// <summary>
    /// Small files, and a snapshot after every few entries. Each fault leaves a follower behind the leader's log, and
    /// newer snapshots overtake the one that it receives.
    /// </summary>
    private static SeedConfiguration Snapshots(SeedConfiguration drawn, IDecisions choose)
    {
        var timeout = drawn.ElectionTimeout;
        return Alone(drawn, Pick(choose, "nodes", 3, 3, 3, 2, 5)) with
        {
            Storage = drawn.Storage with
            {
                SnapshotEveryEntries = Pick(choose, "snapshot interval", 2, 3, 5, 8),
                SnapshotLogPercent = 0,
                TrailingEntries = Pick(choose, "trailing entries", 0, 0, 0, 2),
                SegmentBytes = 4096,
                SnapshotChunkBytes = Pick(choose, "chunk bytes", 100, 300, 1000),
                MaxHistoryBytes = Pick(choose, "history bytes", 500, 3000),
            },
            Raft = drawn.Raft with
            {
                MaxUncommittedBytes = 1 << 20,
                MaxInflightAppends = 64,
                MaxInflightBytes = 1 << 20,
            },
            Workload = drawn.Workload with
            {
                Clerks = 2,
                CallersPerClerk = 2,
                ThinkTime = timeout / 16,
                AttemptTimeout = timeout,
                ReadProbeEvery = default,
                LongValuePercent = Pick(choose, "long values", 0, 40),
            },
            Faults = drawn.Faults with
            {
                Duration = timeout * 16,
                CrashEvery = timeout * Pick(choose, "crashes", 0, 0, 6),
                PartitionEvery = timeout * Pick(choose, "partitions", 0, 0, 6),
                PauseEvery = default,
                DiskHangEvery = default,
                DiskErrorEvery = default,
            },
            ClusterFaults = new()
            {
                TransferEvery = timeout * Pick(choose, "transfers", 0, 2),
                SlowLinkEvery = timeout * Pick(choose, "slow links", 0, 3),
                AimedAt = drawn.ClusterFaults.AimedAt | Moment.SnapshotSaved | Moment.SnapshotChunkStored
                    | Moment.SegmentRolls | Moment.SegmentDeleted,
            },
        };
    }

    /// <summary>Leaders that answer reads by their lease, and lose their followers, while the clocks drift.</summary>
    private static SeedConfiguration ReadLeases(SeedConfiguration drawn, IDecisions choose)
    {
        var (timeout, transfers) = (drawn.ElectionTimeout, Often(choose, "transfers"));
        return Alone(drawn, Pick(choose, "nodes", 3, 3, 5)) with
        {
            Raft = drawn.Raft with
            {
                LeaseReads = true,
                QuorumCheckers = -1,
                ClockDriftPercent = Pick(choose, "clock drift", 0, 20, 50, 50),
            },
            Workload = drawn.Workload with { Clerks = 1, CallersPerClerk = 1, ReadProbeEvery = timeout / 12 },
            Faults = drawn.Faults with
            {
                Duration = timeout * 30,
                ClockFaults = true,
                CrashEvery = timeout * Pick(choose, "crashes", 0, 0, 4),
                PartitionEvery = timeout * Pick(choose, "partitions", 0, 0, 6),
                DiskErrorEvery = default,
                DiskHangEvery = default,
            },
            ClusterFaults = new()
            {
                TransferEvery = transfers ? timeout : default,
                RivalPercent = transfers ? 0 : 10,
                StretchesEveryLease = true,
            },
        };
    }

    /// <summary>A calm cluster whose leader dies, or seems to. Some servers have the older protocol.</summary>
    private static SeedConfiguration Refusals(SeedConfiguration drawn, IDecisions choose)
    {
        var (timeout, step) = (drawn.ElectionTimeout, TimeSpan.FromMicroseconds(Pick(choose, "latency", 100, 1000)));
        return Alone(drawn, Pick(choose, "nodes", 3, 3, 5)) with
        {
            Raft = drawn.Raft with
            {
                PreVoters = -1,
                QuorumCheckers = -1,
                LowPriority = 0,
                LeaseReads = choose.Choose("lease reads", 3) > 0,
                ClockDriftPercent = 0,
                WithoutLeases = choose.Choose("without leases", 64),
                OlderServers = Pick(choose, "older servers", 0, 0, choose.Choose("older servers", 64)),
            },
            Workload = drawn.Workload with { Clerks = 1, CallersPerClerk = 1, ReadProbeEvery = timeout / 6 },
            Faults = new() { Duration = timeout * 36, TimeScale = timeout, Latency = step, FlushLatency = step },
            ClusterFaults = new() { RefusesConnections = true },
        };
    }

    /// <summary>Changes of members in quick succession, under leaders that do not last.</summary>
    private static SeedConfiguration Members(SeedConfiguration drawn, IDecisions choose)
    {
        var alone = Alone(drawn, Pick(choose, "nodes", 3, 3, 2, 4));
        return alone with
        {
            Raft = drawn.Raft with { PreVoters = -1, QuorumCheckers = -1 },
            Workload = drawn.Workload with { Clerks = 1 },
            ClusterFaults = alone.ClusterFaults with
            {
                MembershipEvery = drawn.ElectionTimeout / 2,
                DiskLossAfter = default,
                DamagesLog = false,
                AimedAt = drawn.ClusterFaults.AimedAt | Moment.MembersChange | Moment.MembersChanged,
            },
        };
    }

    /// <summary>When leaders take turns, single entries make a difference, so they travel one by one.</summary>
    private static SeedConfiguration Rivals(SeedConfiguration drawn, IDecisions choose) =>
        Alone(drawn, Pick(choose, "nodes", 3, 3, 5)).WithRivals(Pick(choose, "rivals", 50, 75, 90)) with
        {
            Raft = drawn.Raft with { MaxAppendBytes = 1, MaxInflightAppends = 1 },
            Workload = drawn.Workload with { ReadProbeEvery = drawn.ElectionTimeout / 4 },
        };

    /// <param name="Name">The name.</param>
    /// <param name="Narrow">Replaces those of the general settings for which this kind has ranges of its own.</param>
    private sealed record Kind(SeedKind Name, Func<SeedConfiguration, IDecisions, SeedConfiguration> Narrow);
}
