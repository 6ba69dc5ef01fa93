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
    /// <summary>One in this many seeds of the plain kinds hosts the sweep's own class.</summary>
    private const int SeedsPerClass = 4;

    /// <summary>One in this many seeds is offered the faults of all other kinds.</summary>
    private const int SeedsPerCrossing = 10;

    /// <summary>The kinds with a plan of their own have no last phase, so this leaves over a quarter of all.</summary>
    private const int TenthsWithSickMinority = 3;

    /// <summary>One in this many of the other seeds ends with a hiccup, and two with a rare branch.</summary>
    private const int SeedsPerOtherPhase = 6;

    /// <summary>The kinds that suit any state machine, each with its weight among a sweep's seeds.</summary>
    private static readonly (int Weight, SeedKind Kind)[] _plain =
    [
        (5, SeedKind.General), (8, SeedKind.Snapshots), (5, SeedKind.ReadLeases), (6, SeedKind.Members),
        (6, SeedKind.Rivals), (2, SeedKind.HeldReplies), (1, SeedKind.Hours), (3, SeedKind.Refusals),
        (1, SeedKind.SlowConnects),
    ];

    private static readonly (int Weight, SeedKind Kind)[] _all =
    [
        (20, SeedKind.Etcd), (4, SeedKind.Bottleneck), (18, SeedKind.Operations), (4, SeedKind.Embedded),
        (6, SeedKind.Availability), (15, SeedKind.Operator), (9, SeedKind.Directories), (2, SeedKind.FixedDisks),
        .. _plain,
    ];

    /// <summary>Draws the settings of a sweep's seed.</summary>
    public static SeedConfiguration Draw(IDecisions choose)
    {
        var kind = Weighted(choose, "kind", _all);
        if (kind == SeedKind.Embedded)
            return EmbeddedSettings.Draw(choose);
        var seed = kind switch
        {
            SeedKind.Availability => AvailabilitySettings.Draw(choose),
            SeedKind.FixedDisks => FixedDiskSettings.Draw(choose),
            SeedKind.Bottleneck => (ChoicesOf(kind, choose) with { Kind = kind }).Draw(choose),
            _ => DrawShortages(DrawRestarts(DrawWithClients(kind, choose), choose), choose),
        };
        if (choose.Choose("crossed", SeedsPerCrossing) == 0)
            seed = Crossings.AddFaults(seed, choose);
        return kind is SeedKind.FixedDisks or SeedKind.Bottleneck ? seed : DrawLastPhase(seed, choose);
    }

    /// <summary>Draws the settings of a seed that tests a user's class, and not the servers.</summary>
    public static SeedConfiguration DrawForClass(IDecisions choose)
    {
        var kind = Weighted(choose, "kind", _plain);
        var choices = ChoicesOf(kind, choose);
        return (choices with { Kind = kind, HostsClass = true, Faults = choices.Faults.WithoutBackground() })
            .Draw(choose);
    }

    private static SeedConfiguration DrawLastPhase(SeedConfiguration seed, IDecisions choose)
    {
        if (choose.Choose("sick minority", 10) < TenthsWithSickMinority)
            return seed with { SickMinority = SickMinoritySettings.Draw(choose) };
        return choose.Choose("other last phase", SeedsPerOtherPhase) switch
        {
            0 => seed with { Hiccup = HiccupSettings.Draw(choose) },
            1 or 2 => seed with { RareBranch = Pick(choose, "rare branch", Enum.GetValues<RareBranch>()) },
            _ => seed,
        };
    }

    /// <summary>Draws the features of a seed of some kind, and returns the choices for its other settings.</summary>
    public static SeedChoices ChoicesOf(SeedKind kind, IDecisions choose) => kind switch
    {
        SeedKind.Etcd => EtcdSettings.Choices(SeedChoices.General(choose), choose),
        SeedKind.Operations => OperationSettings.Choices(SeedChoices.General(choose), choose),
        SeedKind.Operator => OperatorSettings.Choices(choose),
        SeedKind.Directories => DirectorySettings.Choices(choose),
        SeedKind.Bottleneck => BottleneckSettings.Choices(choose),
        SeedKind.Snapshots => Snapshots(SeedChoices.General(choose)),
        SeedKind.ReadLeases => ReadLeases(SeedChoices.General(choose), transfers: Often(choose, "transfers")),
        SeedKind.Members when choose.Choose("late snapshots", 3) == 0 => LateSnapshots(SeedChoices.General(choose)),
        SeedKind.Members => Members(SeedChoices.General(choose)),
        SeedKind.Rivals => Rivals(SeedChoices.General(choose)),
        SeedKind.HeldReplies => HeldReplies(SeedChoices.General(choose)),
        SeedKind.Hours => Hours(TimeSpan.FromSeconds(Pick(choose, "election time-out", 9, 12, 18))),
        SeedKind.Refusals => Refusals(SeedChoices.General(choose), stepMs: Pick(choose, "step", 0.1, 1)),
        SeedKind.SlowConnects =>
            SeedChoices.General(choose) with { Faults = FaultChoices.All with { ConnectsSlowly = [true] } },
        _ => SeedChoices.General(choose),
    };

    private static SeedConfiguration DrawWithClients(SeedKind kind, IDecisions choose)
    {
        var choices = ChoicesOf(kind, choose);
        var isCrossed = kind is SeedKind.Directories or SeedKind.Hours && choose.Choose("other clients", 4) == 0;
        if (isCrossed)
            choices = Crossings.WithOtherClients(choices, choose);
        else if (kind >= SeedKind.General)
            choices = choices with { HostsClass = choose.Choose("class", SeedsPerClass) == 0 };
        if (choices.HostsClass && choices.Faults.AimsAtPairs.Contains(true))
            choices = choices with { Faults = choices.Faults with { AimsAtPairs = FaultChoices.MostSeeds } };
        var seed = (choices with { Kind = kind, TestsServers = true }).Draw(choose);
        return seed with { IsCrossed = isCrossed };
    }

    /// <summary>Draws what a server meets when it comes back.</summary>
    private static SeedConfiguration DrawRestarts(SeedConfiguration seed, IDecisions choose)
    {
        var aimsAtLeases = seed.Kind is SeedKind.ReadLeases or SeedKind.Refusals;
        if (choose.Choose("own options", aimsAtLeases ? 2 : 4) == 0)
            seed = seed.Offer(FaultTraits.OwnOptions);
        if (Often(choose, "errors in starts"))
            seed = seed.Offer(FaultTraits.StartErrors);
        return Often(choose, "recovery under load") ? seed.Offer(FeatureTraits.LoadedRecovery) : seed;
    }

    /// <summary>Draws what lets a server reach its bounds: those of queues, of its port, and of a new disk.</summary>
    private static SeedConfiguration DrawShortages(SeedConfiguration seed, IDecisions choose)
    {
        if (choose.Choose("small bounds", 3) == 0)
            seed = seed with { Sizes = SmallSizes.DrawBounds(seed.Sizes, choose) };
        if (choose.Choose("floods", 12) == 0)
            seed = seed.Offer(FaultTraits.Floods);
        return seed.Offer(seed with { SpareBytesOfNewDisks = choose.One(OneIn(4, 50, 500), "new disks") });
    }

    /// <summary>
    /// Small files, and a snapshot after every few entries. Each fault leaves a follower behind the leader's log, and
    /// newer snapshots overtake the one that it receives.
    /// </summary>
    private static SeedChoices Snapshots(SeedChoices general) => general with
    {
        Nodes = [3, 3, 3, 2, 5],
        Duration = [16],
        SnapshotEveryEntries = [2, 3, 5, 8],
        SnapshotLogPercent = [0],
        TrailingEntries = OneIn(4, 2),
        SegmentKilobytes = [4],
        ChunkBytes = [100, 300, 1000],
        HistoryBytes = [500, 3000],
        UncommittedBytes = [1 << 20],
        InflightAppends = [64],
        InflightBytes = [1 << 20],
        Clerks = [2],
        Callers = [2],
        ThinkTime = [1.0 / 16],
        AttemptTimeout = [1],
        ReadProbeEvery = [0],
        LongValuePercent = [0, 40],
        Faults = FaultChoices.Background with
        {
            CrashEvery = OneIn(3, 6.0),
            PartitionEvery = OneIn(3, 6.0),
            TransferEvery = [0, 2],
            SlowLinkEvery = [0, 3],
            MembershipEvery = OneIn(6, 4.0),
            LongTurnsEvery = OneIn(3, 4.0),
            FileChangesPerCrash = [0, 2, 4],
            WaitsPerFault = general.Faults.WaitsPerFault,
            AimsAtPairs = general.Faults.AimsAtPairs,
            AimsAtMoments = general.Faults.AimsAtMoments,
            Always = new()
            {
                AimedAt = Moment.SnapshotSaved | Moment.SnapshotChunkStored | Moment.SegmentRolls
                    | Moment.SegmentDeleted,
            },
        },
    };

    /// <summary>Leaders that answer reads by their lease, and lose their followers, while the clocks drift.</summary>
    private static SeedChoices ReadLeases(SeedChoices general, bool transfers) => general with
    {
        Nodes = [3, 3, 5],
        Duration = [30],
        LeaseReads = [true],
        ClockDriftPercent = [0, 20, 50, 50],
        Clerks = [1],
        Callers = [1],
        ReadProbeEvery = [1.0 / 12],
        Faults = FaultChoices.Background with
        {
            CrashEvery = OneIn(3, 4.0),
            PartitionEvery = OneIn(3, 6.0),
            PauseEvery = general.Faults.PauseEvery,
            MembershipEvery = OneIn(5, 3.0),
            TransferEvery = transfers ? [1] : [0],
            RivalPercent = transfers ? [0] : [10],
            WaitsPerFault = transfers ? general.Faults.WaitsPerFault : [0],
            Always = new() { StretchesEveryLease = true },
        },
    };

    /// <summary>Changes of members in quick succession, under leaders that do not last.</summary>
    private static SeedChoices Members(SeedChoices general) => general with
    {
        Nodes = [3, 3, 2, 4],
        Clerks = [1],
        Faults = general.Faults with
        {
            MembershipEvery = [0.5],
            RepairsBareMajority = [true],
            Always = new() { AimedAt = Moment.MembersChange | Moment.MembersChanged },
        },
    };

    /// <summary>A follower gets many entries without a reply, and takes no snapshot of its own.</summary>
    private static SeedChoices LateSnapshots(SeedChoices general) => general with
    {
        Nodes = [3, 3, 4],
        Duration = [14],
        Clerks = [1],
        InflightAppends = [64],
        InflightBytes = [1 << 20],
        SnapshotEveryEntries = [1_000_000],
        TrailingEntries = [0, 2],
        ChunkBytes = [1000, 64 * 1024],
        Faults = FaultChoices.Links with
        {
            MembershipEvery = [6, 0.5],
            RepairsBareMajority = [true],
            FileChangesPerCrash = general.Faults.FileChangesPerCrash,
            Always = new() { LateSnapshotEvery = general.ElectionTimeout },
        },
    };

    /// <summary>
    /// Leaders that take turns. Most other faults would interrupt the sequence. Single entries make a difference, so
    /// they travel one by one.
    /// </summary>
    private static SeedChoices Rivals(SeedChoices general) => general with
    {
        Nodes = [3, 3, 5],
        AppendBytes = [1],
        InflightAppends = [1],
        ReadProbeEvery = [0.25],
        Faults = FaultChoices.Background with
        {
            RivalPercent = [50, 75, 90],
            MembershipEvery = OneIn(6, 2.0),
            RepairsBareMajority = [false, true],
        },
    };

    /// <summary>These faults need an exact sequence of leaders.</summary>
    private static SeedChoices HeldReplies(SeedChoices general) =>
        general with { Nodes = [5], Faults = FaultChoices.Links with { Always = new() { HoldsReplies = true } } };

    /// <summary>
    /// A long run in which little happens. Heartbeats and elections are slow, so that it has few events. This tests
    /// everything that has a fixed time-out: idle connections, sessions, retries.
    /// </summary>
    private static SeedChoices Hours(TimeSpan electionTimeout) => new(electionTimeout)
    {
        Nodes = [3],
        Duration = [100, 210, 410],
        ThinkTime = [TimeSpan.FromMinutes(10) / electionTimeout],
        AttemptTimeout = [0.3, 0.8],
        ReadProbeEvery = [0, 2, 6],
        Limits = new() { SessionSeconds = [600] },
        // Leader faults hit every leader, so the clients would retry for hours.
        Faults = FaultChoices.Links with
        {
            PartitionEvery = OneIn(2, 25.0, 100),
            CrashEvery = OneIn(2, 15.0, 100),
            PauseEvery = OneIn(2, 25.0, 150),
            DiskErrorEvery = OneIn(2, 25.0, 200),
            DiskHangEvery = OneIn(2, 50.0, 150),
            SlowLinkEvery = OneIn(2, 25.0, 100),
            TransferEvery = OneIn(2, 10.0, 80),
            MembershipEvery = OneIn(2, 10.0, 80),
            DiskLossAfter = OneIn(8, 50.0, 150),
            Upgrades = FaultChoices.All.Upgrades,
            WaitsPerFault = FaultChoices.All.WaitsPerFault,
            AimsAtMoments = FaultChoices.All.AimsAtMoments,
        },
    };

    /// <summary>A calm cluster whose leader dies, or seems to. Some servers have the older protocol.</summary>
    private static SeedChoices Refusals(SeedChoices general, double stepMs) => general with
    {
        Nodes = [3, 3, 5],
        Duration = [36],
        PreVoters = [AllServers],
        QuorumCheckers = [AllServers],
        LowPriority = [0],
        LeaseReads = [false, true, true],
        ClockDriftPercent = [0],
        WithoutLeases = [SomeServers],
        OlderServers = OneIn(3, SomeServers),
        Clerks = [1],
        Callers = [1],
        ReadProbeEvery = [1.0 / 6],
        Faults = new()
        {
            LatencyMs = [stepMs],
            FlushMs = [stepMs],
            HasLearner = OneIn(3, true),
            Always = new() { RefusesConnections = true },
        },
    };
}
