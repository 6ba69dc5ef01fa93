using RaftKv.Diagnostics;
using RaftKv.Wire;

namespace RaftKv.Sim.Settings;

/// <summary>The random faults, each with the mild form in which <see cref="Crossings"/> adds it to any seed.</summary>
internal static class FaultTraits
{
    public static Trait Crashes { get; } = new(
        "crashes",
        seed => seed.Faults.CrashEvery.Ticks > 0,
        seed => seed with { Faults = seed.Faults with { CrashEvery = Interval(seed) } });

    public static Trait Partitions { get; } = new(
        "partitions",
        seed => seed.Faults.PartitionEvery.Ticks > 0,
        seed => seed with { Faults = seed.Faults with { PartitionEvery = Interval(seed) } });

    public static Trait Pauses { get; } = new(
        "pauses",
        seed => seed.Faults.PauseEvery.Ticks > 0,
        seed => seed with { Faults = seed.Faults with { PauseEvery = Interval(seed) } });

    public static Trait DiskErrors { get; } = new(
        "disk errors",
        seed => seed.Faults.DiskErrorEvery.Ticks > 0,
        seed => seed with { Faults = seed.Faults with { DiskErrorEvery = Interval(seed) } });

    public static Trait DiskHangs { get; } = new(
        "hanging disks",
        seed => seed.Faults.DiskHangEvery.Ticks > 0,
        seed => seed with { Faults = seed.Faults with { DiskHangEvery = Interval(seed) } });

    public static Trait LostMessages { get; } = new(
        "lost and late messages",
        seed => seed.Faults is not { Drop.Numerator: 0, Reorder.Numerator: 0, Break.Numerator: 0 },
        seed => seed with { Faults = seed.Faults with { Drop = new(1, 100), Reorder = new(5, 100) } });

    public static Trait WrongClocks { get; } = new(
        "wrong clocks",
        seed => seed.Faults.ClockFaults,
        seed => seed with { Faults = seed.Faults with { ClockFaults = true } });

    public static Trait Standstill { get; } = new(
        "standstill",
        seed => seed.ClusterFaults.StandsStill,
        seed => With(seed, seed.ClusterFaults with { StandsStill = true }));

    public static Trait LongTurns { get; } = new(
        "long turns",
        seed => seed.ClusterFaults.LongTurnsEvery.Ticks > 0,
        seed => With(seed, seed.ClusterFaults with { LongTurnsEvery = Interval(seed) }));

    public static Trait Stalls { get; } = new(
        "stalled shares",
        seed => seed.ClusterFaults.StallsEvery.Ticks > 0,
        seed => With(seed, seed.ClusterFaults with { StallsEvery = Interval(seed) }));

    public static Trait LateApplying { get; } = new(
        "late applying",
        seed => seed.ClusterFaults.LateApplyEvery.Ticks > 0,
        seed => With(seed, seed.ClusterFaults with { LateApplyEvery = Interval(seed) }));

    public static Trait FullHeap { get; } = new(
        "full heap",
        seed => seed.ClusterFaults.FullHeapEvery.Ticks > 0,
        seed => With(seed, seed.ClusterFaults with { FullHeapEvery = Interval(seed) }));

    public static Trait SlowReads { get; } = new(
        "slow reads",
        seed => seed.ClusterFaults.SlowReadsEvery.Ticks > 0,
        seed => With(seed, seed.ClusterFaults with { SlowReadsEvery = Interval(seed) }));

    public static Trait SmallDisks { get; } = new(
        "small disks",
        seed => seed.ClusterFaults.SpareDiskBytes > 0,
        seed => With(seed, seed.ClusterFaults with { SpareDiskBytes = 2000, BackupEvery = Interval(seed) }));

    public static Trait SmallNewDisks { get; } = new(
        "small new disks", seed => seed.SpareBytesOfNewDisks > 0, seed => seed with { SpareBytesOfNewDisks = 500 });

    public static Trait HeldFiles { get; } = new(
        "held files",
        seed => seed.HeldFileEvery.Ticks > 0,
        // An operator who knows of no fault expects each command to succeed.
        seed => seed is { Operator: not null, Faults.IsCalm: true }
            ? seed
            : seed with { HeldFileEvery = Interval(seed) });

    public static Trait LostDisk { get; } = new(
        "lost disk",
        seed => seed.ClusterFaults is { DiskLossAfter.Ticks: > 0, DamagesLog: false },
        seed => WithOutsiders(seed, seed.ClusterFaults with { DiskLossAfter = Interval(seed) }));

    public static Trait DamagedFile { get; } = new(
        "damaged file",
        seed => seed.ClusterFaults.DamagesLog,
        seed => WithOutsiders(seed, seed.ClusterFaults with { DamagesLog = true, DiskLossAfter = Interval(seed) }));

    public static Trait StartErrors { get; } = new(
        "errors in starts", seed => seed.FailsStarts, seed => seed with { FailsStarts = true });

    public static Trait OwnOptions { get; } = new(
        "own options", seed => seed.VariesOptions, seed => seed with { VariesOptions = true });

    public static Trait Upgrades { get; } = new(
        "upgrades",
        seed => seed.ClusterFaults.UpgradesFrom > 0,
        seed => seed.Availability is { HasSpareVoter: false }
            ? seed
            : With(seed, seed.ClusterFaults with { UpgradesFrom = ProtocolVersions.Supported.Oldest }));

    public static Trait MemberChanges { get; } = new(
        "changes of members",
        seed => seed.ClusterFaults.MembershipEvery.Ticks > 0,
        seed => WithOutsiders(seed, seed.ClusterFaults with { MembershipEvery = Interval(seed) }));

    public static Trait Learner { get; } = new(
        "lasting learner",
        seed => seed.ClusterFaults.HasLearner,
        seed => WithOutsiders(seed, seed.ClusterFaults with { HasLearner = true }));

    public static Trait LastingPartition { get; } = new(
        "lasting partition",
        seed => seed.ClusterFaults.LosesLinksForGood,
        seed => WithOutsiders(seed, seed.ClusterFaults with { LosesLinksForGood = true }));

    public static Trait SlowLinks { get; } = new(
        "slow links",
        seed => seed.ClusterFaults.SlowLinkEvery.Ticks > 0,
        seed => With(seed, seed.ClusterFaults with { SlowLinkEvery = Interval(seed) }));

    public static Trait PoorLinks { get; } = new(
        "poor links",
        seed => seed.ClusterFaults.PoorLinkEvery.Ticks > 0,
        seed => With(seed, seed.ClusterFaults with { PoorLinkEvery = Interval(seed) }));

    public static Trait FarMember { get; } = new(
        "far member",
        seed => seed.ClusterFaults.FarLatency.Ticks > 0,
        seed => With(seed, seed.ClusterFaults with { FarLatency = LongestRoundTrip(seed) / 4 }));

    public static Trait SlowConnects { get; } = new(
        "slow connects",
        seed => seed.ClusterFaults.ConnectsSlowly,
        seed => With(seed, seed.ClusterFaults with { ConnectsSlowly = true }));

    public static Trait SilentProxy { get; } = new(
        "silent proxy",
        seed => seed.ClusterFaults.SilentProxyEvery.Ticks > 0,
        seed => With(seed, seed.ClusterFaults with { SilentProxyEvery = seed.Faults.Duration / 2 }));

    public static Trait Strangers { get; } = new(
        "strangers",
        seed => seed.ClusterFaults.StrangerEvery.Ticks > 0,
        seed => With(seed, seed.ClusterFaults with { StrangerEvery = Interval(seed) }));

    public static Trait Floods { get; } = new(
        "floods", seed => seed.FloodEvery.Ticks > 0, seed => seed with { FloodEvery = Interval(seed) });

    public static Trait Transfers { get; } = new(
        "transfers",
        seed => seed.ClusterFaults.TransferEvery.Ticks > 0,
        seed => With(seed, seed.ClusterFaults with { TransferEvery = Interval(seed) }));

    public static Trait LeaderFaults { get; } = new(
        "faults of new leaders",
        seed => seed.ClusterFaults.LeaderFaultPercent > 0,
        seed => With(seed, seed.ClusterFaults with { LeaderFaultPercent = 25 }));

    public static Trait Rivals { get; } = new(
        "rival leaders",
        seed => seed.ClusterFaults.RivalPercent > 0,
        seed => With(seed, seed.ClusterFaults with { RivalPercent = 10 }));

    public static Trait AimedAtWaits { get; } = new(
        "faults at waits",
        seed => seed.ClusterFaults.WaitsPerFault > 0,
        seed => With(seed, seed.ClusterFaults with { WaitsPerFault = 24 }));

    public static Trait AimedAtPairs { get; } = new(
        "faults at pairs",
        seed => seed.ClusterFaults.AimsAtPairs,
        seed => With(seed, seed.ClusterFaults with { AimsAtPairs = true }));

    public static Trait AimedAtFiles { get; } = new(
        "crashes at changes of files",
        seed => seed.ClusterFaults.FileChangesPerCrash > 0,
        seed => With(seed, seed.ClusterFaults with { FileChangesPerCrash = 6 }));

    public static Trait AimedAtMoments { get; } = new(
        "faults at moments",
        seed => seed.ClusterFaults.AimedAt != Moment.None,
        seed => With(seed, seed.ClusterFaults with { AimedAt = Moment.SnapshotSaved | Moment.SegmentRolls }));

    /// <summary>A fault strikes about four times, however long the seed is.</summary>
    private static TimeSpan Interval(SeedConfiguration seed) => seed.Faults.Duration / 4;

    private static TimeSpan LongestRoundTrip(SeedConfiguration seed) =>
        FaultChoices.LongestRoundTrip(seed.ElectionTimeout, seed.Workload, seed.Storage.Limits.SessionTimeout);

    private static SeedConfiguration With(SeedConfiguration seed, ClusterFaultSettings faults) =>
        seed with { ClusterFaults = faults };

    /// <summary>Only pre-votes and CheckQuorum keep a server that is removed or cut off from disturbing.</summary>
    private static SeedConfiguration WithOutsiders(SeedConfiguration seed, ClusterFaultSettings faults) => seed with
    {
        ClusterFaults = faults,
        Raft = seed.Raft with { PreVoters = Swarm.AllServers, QuorumCheckers = Swarm.AllServers },
    };
}
