using RaftKv.Diagnostics;
using RaftKv.Sim.World;
using RaftKv.Wire;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>
/// The choices for <see cref="FaultSettings"/> and <see cref="ClusterFaultSettings"/>. By default, nothing fails.
/// Times without a unit are in election time-outs.
/// </summary>
internal sealed record FaultChoices
{
    /// <summary>A Clerk has up to eight calls at a time. This allows for as many keep-alives.</summary>
    private const int EntriesPerClerk = 16;

    private const double RareFullHeap = 50;

    /// <summary>The choice of <see cref="AimsAtPairs"/> for the kinds whose clients cause the rare waits.</summary>
    public static bool[] MostSeeds { get; } = [false, true, true];

    /// <summary>The faults of messages and clocks.</summary>
    public static FaultChoices Links { get; } = new()
    {
        Delivery = [DeliveryMode.Ordered, DeliveryMode.ByteStream, DeliveryMode.Adversarial],
        LatencyMs = [0.3, 1, 3, 10],
        FlushMs = [0.1, 0.5, 2, 10],
        DropPercent = OneIn(2, 1, 2, 4, 7, 9, 10),
        DuplicatePercent = OneIn(2, 1, 5, 10, 15, 20),
        ReorderPercent = OneIn(2, 1, 5, 10, 15, 20),
        BreaksIn10000 = OneIn(2, 1, 5, 10, 15, 20),
        HasClockFaults = true,
    };

    /// <summary>
    /// For the kinds that check how soon the cluster recovers from one fault. No message is lost or late, because a
    /// single one can cost a bare majority its leader.
    /// </summary>
    public static FaultChoices ReliableLinks { get; } = Links with
    {
        DropPercent = [0],
        ReorderPercent = [0],
        BreaksIn10000 = [0],
        HasClockFaults = false,
    };

    /// <summary>The faults of <see cref="Links"/>, and the conditions that seldom cost a leader its term.</summary>
    public static FaultChoices Background { get; } = Links with
    {
        Upgrades = OneIn(4, true),
        LateApplyEvery = OneIn(4, 3.0),
        PoorLinkEvery = OneIn(6, 4.0),
        FarRoundTripShare = OneIn(8, 0.25, 0.5),
        LongTurnsEvery = OneIn(12, 4.0),
        FullHeapEvery = OneIn(12, 8.0),
        TurnsTakeTime = OneIn(2, true),
        StallsEvery = OneIn(3, 1.0, 3),
        HeldFileEvery = OneIn(3, 0.5, 1.5),
        SpareDiskBytes = OneIn(6, 200, 2000, 5000, 9000),
    };

    public static FaultChoices All { get; } = Background with
    {
        PartitionEvery = OneIn(2, 2.0, 4, 8),
        CrashEvery = OneIn(2, 1.2, 3, 8),
        PauseEvery = OneIn(2, 2.0, 6, 12),
        DiskErrorEvery = OneIn(2, 2.0, 6, 16),
        DiskHangEvery = OneIn(2, 4.0, 12),
        SlowReadsEvery = OneIn(3, 4.0),
        SlowLinkEvery = OneIn(2, 2.0, 4, 8),
        TransferEvery = OneIn(2, 0.8, 2.5, 6),
        MembershipEvery = OneIn(2, 0.8, 2.5, 6),
        DiskLossAfter = OneIn(5, 4.0, 12),
        LeaderFaultPercent = OneIn(2, 50, 75, 90),
        WaitsPerFault = OneIn(2, 8, 24),
        FileChangesPerCrash = OneIn(4, 3, 6),
        AimsAtPairs = OneIn(3, true),
        AimsAtMoments = OneIn(2, true),
        StandsStill = OneIn(8, true),
        LosesLinksForGood = OneIn(4, true),
        ConnectsSlowly = OneIn(25, true),
        SilentProxyEvery = OneIn(8, 12.0),
    };

    /// <summary>
    /// Followers miss changes, and nothing else fails. So the clients get far, and build the state that is missed.
    /// </summary>
    public static FaultChoices Absences(TimeSpan electionTimeout) => ReliableLinks with
    {
        LatencyMs = [0.3, 1, 3],
        FlushMs = [0.1, 0.5, 2],
        Always = new() { AbsenceEvery = electionTimeout * 2 },
    };

    /// <summary>The faults that make a kind of seed, so that all its seeds have them.</summary>
    public ClusterFaultSettings Always { get; init; } = new();

    public DeliveryMode[] Delivery { get; init; } = [DeliveryMode.Ordered];
    public double[] LatencyMs { get; init; } = [1];
    public double[] FlushMs { get; init; } = [1];
    public int[] DropPercent { get; init; } = [0];
    public int[] DuplicatePercent { get; init; } = [0];
    public int[] ReorderPercent { get; init; } = [0];
    public int[] BreaksIn10000 { get; init; } = [0];
    public bool HasClockFaults { get; init; }
    public double[] PartitionEvery { get; init; } = [0];
    public double[] CrashEvery { get; init; } = [0];
    public int[] PowerLossPercent { get; init; } = [0, 50, 100];
    public double[] PauseEvery { get; init; } = [0];
    public double[] DiskErrorEvery { get; init; } = [0];
    public double[] DiskHangEvery { get; init; } = [0];
    public double[] SlowLinkEvery { get; init; } = [0];
    public double[] TransferEvery { get; init; } = [0];
    public double[] MembershipEvery { get; init; } = [0];
    public double[] DiskLossAfter { get; init; } = [0];
    public double[] LateApplyEvery { get; init; } = [0];
    public double[] SlowReadsEvery { get; init; } = [0];
    public double[] PoorLinkEvery { get; init; } = [0];
    public double[] SilentProxyEvery { get; init; } = [0];
    public double[] LongTurnsEvery { get; init; } = [0];
    public double[] FullHeapEvery { get; init; } = [0];
    public double[] StallsEvery { get; init; } = [0];
    public double[] HeldFileEvery { get; init; } = [0];
    public double[] FarRoundTripShare { get; init; } = [0];
    public int[] LeaderFaultPercent { get; init; } = [0];
    public int[] RivalPercent { get; init; } = [0];
    public int[] WaitsPerFault { get; init; } = [0];
    public int[] FileChangesPerCrash { get; init; } = [0];
    public int[] SpareDiskBytes { get; init; } = [0];

    public bool[] AimsAtPairs { get; init; } = [false];
    public bool[] TurnsTakeTime { get; init; } = [false];
    public bool[] AimsAtMoments { get; init; } = [false];
    public bool[] Upgrades { get; init; } = [false];
    public bool[] StandsStill { get; init; } = [false];
    public bool[] LosesLinksForGood { get; init; } = [false];
    public bool[] ConnectsSlowly { get; init; } = [false];
    public bool[] RepairsBareMajority { get; init; } = [false];

    public bool[] HasLearner { get; init; } = [false];

    public FaultSettings Draw(IDecisions choose, TimeSpan timeout, TimeSpan duration, bool hasReadLeases) => new()
    {
        Duration = duration,
        TimeScale = timeout,
        Delivery = choose.One(Delivery),
        Latency = TimeSpan.FromMilliseconds(choose.One(LatencyMs)),
        FlushLatency = TimeSpan.FromMilliseconds(choose.One(FlushMs)),
        Drop = RatioOf(choose.One(DropPercent), 100),
        Duplicate = RatioOf(choose.One(DuplicatePercent), 100),
        Reorder = RatioOf(choose.One(ReorderPercent), 100),
        Break = RatioOf(choose.One(BreaksIn10000), 10_000),
        // Only clocks can break a lease.
        ClockFaults = HasClockFaults && (hasReadLeases || Often(choose, "clock faults")),
        PartitionEvery = timeout * choose.One(PartitionEvery),
        CrashEvery = timeout * choose.One(CrashEvery),
        PowerLossPercent = choose.One(PowerLossPercent),
        PauseEvery = timeout * choose.One(PauseEvery),
        DiskErrorEvery = timeout * choose.One(DiskErrorEvery),
        DiskHangEvery = timeout * choose.One(DiskHangEvery),
        FailsFlushes = true,
    };

    public ClusterFaultSettings DrawForCluster(
        IDecisions choose, SeedChoices seed, int nodes, TimeSpan duration, TimeSpan longestRoundTrip)
    {
        var timeout = seed.ElectionTimeout;
        var membershipEvery = seed.ClientsChangeMembers ? 0 : choose.One(MembershipEvery);
        // Fewer than three voters cannot survive a lost disk.
        var keepsThreeVoters = nodes >= 3 && !seed.ClientsChangeMembers;
        var diskLossAfter = keepsThreeVoters ? choose.One(DiskLossAfter) : 0;
        var aimsAtPairs = choose.One(AimsAtPairs);
        var fullHeapEvery = choose.One(FullHeapEvery);
        // Aimed faults need a heap that can be full, even if it seldom fills up by chance.
        if (aimsAtPairs && fullHeapEvery == 0 && Often(choose, "limited heap"))
            fullHeapEvery = RareFullHeap;
        var spareDiskBytes = seed.TestsServers ? choose.One(SpareDiskBytes) : 0;
        return Always with
        {
            SpareDiskBytes = spareDiskBytes,
            BackupEvery = spareDiskBytes > 0 ? timeout * 1.5 : default,
            MembershipEvery = timeout * membershipEvery,
            DiskLossAfter = timeout * diskLossAfter,
            DamagesLog = diskLossAfter > 0 && choose.Choose("only damage", 3) > 0,
            LosesLeaderWithDisk = diskLossAfter > 0 && Often(choose, "lost leader"),
            LosesLinksForGood = nodes >= 3 && choose.One(LosesLinksForGood),
            SlowLinkEvery = timeout * choose.One(SlowLinkEvery),
            TransferEvery = timeout * choose.One(TransferEvery),
            LateApplyEvery = timeout * choose.One(LateApplyEvery),
            SlowReadsEvery = timeout * choose.One(SlowReadsEvery),
            PoorLinkEvery = timeout * choose.One(PoorLinkEvery),
            LongTurnsEvery = timeout * choose.One(LongTurnsEvery),
            FullHeapEvery = timeout * fullHeapEvery,
            // Some waits begin only behind a share that is used up.
            StallsEvery = timeout * choose.One(aimsAtPairs ? [0, 1, 2, 3] : StallsEvery, "stalls"),
            TurnsTakeTime = choose.One(TurnsTakeTime),
            AimsAtPairs = aimsAtPairs,
            StrangerEvery = seed.TestsServers && choose.Choose("strangers", 8) == 7 ? duration / 20 : default,
            FarLatency = longestRoundTrip * choose.One(FarRoundTripShare),
            LeaderFaultPercent = choose.One(LeaderFaultPercent),
            RivalPercent = choose.One(RivalPercent),
            WaitsPerFault = choose.One(WaitsPerFault),
            AimedAt = Always.AimedAt | (choose.One(AimsAtMoments) ? DrawMoments(choose) : Moment.None),
            UpgradesFrom = choose.One(Upgrades) ? ProtocolVersions.Supported.Oldest : 0,
            StandsStill = choose.One(StandsStill),
            ConnectsSlowly = choose.One(ConnectsSlowly),
            SilentProxyEvery = timeout * choose.One(SilentProxyEvery),
            HasLearner = HasLearner.Contains(true) && choose.One(HasLearner),
            ChangesAnyMember = seed.TestsServers,
            ProbesNewLeaders = seed.TestsServers,
            RepairsBareMajority = seed.TestsServers && diskLossAfter == 0 && choose.One(RepairsBareMajority),
            FileChangesPerCrash = seed.TestsServers ? choose.One(FileChangesPerCrash) : 0,
            EchoesSnapshots = seed.TestsServers && membershipEvery > 0,
        };
    }

    /// <summary>Leaves out the faults that test the servers more than the class that they host.</summary>
    public FaultChoices WithoutBackground() => this with
    {
        Upgrades = [false],
        LateApplyEvery = [0],
        SlowReadsEvery = [0],
        PoorLinkEvery = [0],
        FarRoundTripShare = [0],
        FullHeapEvery = [0],
        WaitsPerFault = [0],
        AimsAtPairs = [false],
        TurnsTakeTime = [false],
        StallsEvery = [0],
        HasLearner = [false],
    };

    /// <summary>
    /// A round trip must fit into the time-outs of servers and clients. Entries may travel one by one, and a session
    /// expires before its first write if a commit takes longer than its time-out.
    /// </summary>
    public static TimeSpan LongestRoundTrip(TimeSpan timeout, WorkloadSettings workload, TimeSpan sessionTimeout)
    {
        TimeSpan[] limits =
        [
            timeout / 5,
            workload.AttemptTimeout / 5,
            new NetworkOptions().ConnectTimeout / 4,
            sessionTimeout / (workload.Clerks * EntriesPerClerk),
        ];
        return limits.Min();
    }

    private static Moment DrawMoments(IDecisions choose) => Enum.GetValues<Moment>()
        .Where(moment => choose.Choose($"{moment}", 4) == 3).Aggregate(Moment.None, (all, moment) => all | moment);

    private static Ratio RatioOf(int part, int whole) => part == 0 ? Ratio.Zero : new Ratio(part, whole);
}
