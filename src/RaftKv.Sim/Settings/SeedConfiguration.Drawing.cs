using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <content>The random choice of a configuration.</content>
internal sealed partial record SeedConfiguration
{
    /// <summary>
    /// Draws a configuration for <c>bench</c>: 5 nodes, 4 clerks, 20 s, about 400 gets, puts and appends, and Raft's
    /// default options. Each of these occurs in about half of the schedules: drops, duplicates, reordering, partitions,
    /// crashes, power losses, pauses, clock faults and disk errors. Their rates are fixed here, so that figures stay
    /// comparable when the swarm becomes harsher.
    /// </summary>
    public static SeedConfiguration Benchmark(IDecisions choose)
    {
        var (drawn, raft) = (HarshBenchmark(choose), new RaftOptions { Id = new NodeId(1) });
        return drawn with
        {
            Workload = drawn.Workload with
            {
                ThinkTime = TimeSpan.FromMilliseconds(125),
                Mix = new WorkloadMix { Gets = 35, Appends = 30 },
                ReadProbeEvery = default,
                LogReadPercent = 0,
                AnyServerPercent = 0,
                StaleReadPercent = 0,
                LongValuePercent = 0,
            },
            ClusterFaults = drawn.ClusterFaults with
            {
                SlowLinkEvery = default,
                TransferEvery = default,
                MembershipEvery = default,
                DiskLossAfter = default,
            },
            Faults = drawn.Faults with { DiskHangEvery = default },
            Raft = drawn.Raft with
            {
                LowPriority = 0,
                PreVoters = -1,
                QuorumCheckers = -1,
                LeaseReads = false,
                MaxAppendBytes = raft.MaxAppendBytes,
                MaxInflightAppends = raft.MaxInflightAppends,
                MaxInflightBytes = (int)raft.MaxInflightBytes,
                MaxUncommittedBytes = (int)raft.MaxUncommittedBytes,
                SnapshotBytesPerSecond = 0,
            },
            Storage = drawn.Storage with { Limits = new KvLimits(), UnlikeServers = 0 },
        };
    }

    /// <summary>
    /// Draws a configuration of the same size with everything that a sweep may draw, at fixed rates. Leader faults and
    /// short sessions are left out, because they would measure how long clerks wait.
    /// </summary>
    public static SeedConfiguration HarshBenchmark(IDecisions choose)
    {
        var drawn = Swarm.Draw(choose);
        return drawn with
        {
            Nodes = 5,
            Workload = drawn.Workload with
            {
                Clerks = 4,
                CallersPerClerk = 1,
                ThinkTime = TimeSpan.FromMilliseconds(80),
                AttemptTimeout = TimeSpan.FromMilliseconds(800),
                ReadProbeEvery = IfAny(drawn.Workload.ReadProbeEvery, 1),
            },
            Faults = drawn.Faults with
            {
                Duration = TimeSpan.FromSeconds(20),
                TimeScale = TimeSpan.FromMilliseconds(400),
                PartitionEvery = IfAny(drawn.Faults.PartitionEvery, 2),
                CrashEvery = IfAny(drawn.Faults.CrashEvery, 2),
                PauseEvery = IfAny(drawn.Faults.PauseEvery, 3),
                DiskErrorEvery = IfAny(drawn.Faults.DiskErrorEvery, 4),
                DiskHangEvery = IfAny(drawn.Faults.DiskHangEvery, 4),
            },
            Raft = drawn.Raft with { HeartbeatInterval = TimeSpan.FromMilliseconds(100) },
            ClusterFaults = drawn.ClusterFaults with
            {
                SlowLinkEvery = IfAny(drawn.ClusterFaults.SlowLinkEvery, 2),
                TransferEvery = IfAny(drawn.ClusterFaults.TransferEvery, 2),
                MembershipEvery = IfAny(drawn.ClusterFaults.MembershipEvery, 2),
                LeaderFaultPercent = 0,
                RivalPercent = 0,
            },
            Storage = drawn.Storage with
            {
                Limits = drawn.Storage.Limits with { SessionTimeout = TimeSpan.FromSeconds(10), MaxSessions = 100 },
            },
        };

        static TimeSpan IfAny(TimeSpan every, int seconds) =>
            every == default ? default : TimeSpan.FromSeconds(seconds);
    }

    /// <summary>Draws a cluster with plain Clerks and any faults. <see cref="SeedKinds"/> builds on it.</summary>
    public static SeedConfiguration Draw(IDecisions choose)
    {
        var drawn = Swarm.Draw(choose);
        drawn = drawn with
        {
            ClusterFaults = drawn.ClusterFaults with { StandsStill = choose.Choose("standstill", 8) == 7 },
            Storage = drawn.Storage with
            {
                Limits = drawn.Storage.Limits with { MaxScanItems = Pick(choose, "page size", 1000, 1000, 1) },
            },
            Workload = drawn.Workload with
            {
                // Unknown outcomes make the search long.
                OperationTimeout = TimeSpan.FromMilliseconds(
                    drawn.Workload.Mix.NeedsSearch ? 0 : Pick(choose, "operation time-out", 0, 0, 0, 10, 100)),
            },
        };
        var isStable = drawn.Nodes >= 3 && drawn.ClusterFaults is { MembershipEvery.Ticks: 0, DiskLossAfter.Ticks: 0 };
        if (isStable && choose.Choose("lost links", 4) == 3)
        {
            // Without the other two, a server outside the majority can keep the majority from electing a leader.
            drawn = drawn with
            {
                ClusterFaults = drawn.ClusterFaults with { LosesLinksForGood = true },
                Raft = drawn.Raft with { PreVoters = -1, QuorumCheckers = -1 },
            };
        }

        if (Often(choose, "past"))
        {
            drawn = drawn with
            {
                Workload = drawn.Workload with
                {
                    Mix = drawn.Workload.Mix with
                    {
                        Past = Pick(choose, "past", 5, 15),
                        Locks = Pick(choose, "locks", 0, 2, 5),
                    },
                },
                Storage = drawn.Storage with
                {
                    MaxHistoryBytes = Pick(choose, "history bytes", drawn.Storage.MaxHistoryBytes, 3_000),
                },
            };
        }

        return drawn with
        {
            Storage = drawn.Storage with
            {
                ValuesOnDisk = Pick(choose, "values on disk", 0, -1, choose.Choose("values on disk", 256)),
            },
            ClusterFaults = drawn.ClusterFaults with
            {
                DamagesLog = drawn.ClusterFaults.DiskLossAfter != default && choose.Choose("only damage", 3) > 0,
                AimedAt = DrawMoments(choose),
            },
        };
    }

    /// <summary>
    /// Replaces all faults with <see cref="Sim.Faults.RivalFaults"/>. These need several leaders in a row, and any
    /// other fault would interrupt the sequence.
    /// </summary>
    public SeedConfiguration WithRivals(int percent) => WithOnly(new() { RivalPercent = percent });

    /// <summary>
    /// Replaces all faults with disks that hang, one at a time. The leader accepts only a few commands while its own
    /// disk hangs. No message is late: the other servers need every answer of each other, and a single late one can
    /// cost them their leader. There are always clients that write, because otherwise nothing is committed.
    /// </summary>
    public SeedConfiguration WithHangingDisksOnly()
    {
        var calm = WithOnly(new() { OnlyDisksHang = true });
        return calm with
        {
            Workload = calm.Workload with { ThinkTime = ElectionTimeout / 2, CallersPerClerk = 1 },
            Faults = calm.Faults with
            {
                DiskHangEvery = ElectionTimeout * 4,
                Duration = ElectionTimeout * 60,
                Drop = Ratio.Zero,
                Reorder = Ratio.Zero,
                Break = Ratio.Zero,
                ClockFaults = false,
            },
            Raft = calm.Raft with { MaxUncommittedBytes = 1000 },
        };
    }

    /// <summary>
    /// Replaces all faults with <see cref="Sim.Faults.LateReplyFaults"/>. These need several leaders in a row.
    /// </summary>
    public SeedConfiguration WithHeldReplies() => WithOnly(new() { HoldsReplies = true });

    /// <summary>
    /// Stretches the run to some hours, in which little happens. Heartbeats and elections are slow, too, so that there
    /// are no more events than in a short run. This tests everything that has a fixed time-out: idle connections,
    /// sessions, retries.
    /// </summary>
    public SeedConfiguration WithHours() => this with
    {
        Faults = Faults with
        {
            Duration = Faults.Duration * 800,
            TimeScale = ElectionTimeout * 60,
            PartitionEvery = Faults.PartitionEvery * 800,
            CrashEvery = Faults.CrashEvery * 800,
            PauseEvery = Faults.PauseEvery * 800,
            DiskErrorEvery = Faults.DiskErrorEvery * 800,
            DiskHangEvery = Faults.DiskHangEvery * 800,
        },
        Workload = Workload with
        {
            ThinkTime = TimeSpan.FromMinutes(10),
            AttemptTimeout = Workload.AttemptTimeout * 10,
            ReadProbeEvery = Workload.ReadProbeEvery * 800,
        },
        Raft = Raft with { HeartbeatInterval = Raft.HeartbeatInterval * 60 },
        ClusterFaults = ClusterFaults with
        {
            // These hit every leader, so the clients would retry for hours.
            LeaderFaultPercent = 0,
            SlowLinkEvery = ClusterFaults.SlowLinkEvery * 800,
            DiskLossAfter = ClusterFaults.DiskLossAfter * 800,
            TransferEvery = ClusterFaults.TransferEvery * 800,
            MembershipEvery = ClusterFaults.MembershipEvery * 800,
        },
        Storage = Storage with
        {
            Limits = Storage.Limits with { SessionTimeout = TimeSpan.FromMinutes(10), MaxSessions = 10_000 },
        },
    };

    /// <summary>Removes all faults but those of links and clocks, and adds others.</summary>
    private SeedConfiguration WithOnly(ClusterFaultSettings faults) => this with
    {
        ClusterFaults = faults,
        Faults = Faults with
        {
            DiskHangEvery = default,
            PartitionEvery = default,
            CrashEvery = default,
            PauseEvery = default,
            DiskErrorEvery = default,
        },
    };
}
