using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>
/// The choices for each setting of a seed. Its kind names those that differ from the general ones here, and then
/// <see cref="Draw"/> draws each setting once. Times without a unit are in election time-outs.
/// </summary>
internal sealed record SeedChoices(TimeSpan ElectionTimeout)
{
    private const int MostCallers = 9;

    // The kind has decided these, because the choices follow from them.
    public SeedKind? Kind { get; init; }
    public EtcdSettings? Etcd { get; init; }
    public OperationSettings? Operations { get; init; }
    public OperatorSettings? Operator { get; init; }
    public BottleneckSettings? Bottleneck { get; init; }
    public DirectorySettings? Directories { get; init; }
    public bool HostsClass { get; init; }
    public int Shards { get; init; }

    /// <summary>Whether the seed has the checks of the servers' state. A benchmark or a user's class has not.</summary>
    public bool TestsServers { get; init; }

    public int[] Nodes { get; init; } = [3, 3, 3, 5, 5, 5, 4, 7, 2, 1];
    public int[] SideGroups { get; init; } = [0];
    public double[] Duration { get; init; } = [7, 14, 28];
    public FaultChoices Faults { get; init; } = FaultChoices.All;

    public int[] Heartbeats { get; init; } = [3, 4, 5];
    public int[] AppendBytes { get; init; } = [1, 64, 1024, 64 * 1024];
    public int[] InflightAppends { get; init; } = [1, 4, 64];
    public int[] InflightBytes { get; init; } = [1, 200, 1 << 20];
    public int[] UncommittedBytes { get; init; } = [100, 1000, 1 << 20, 1 << 20];
    public int[] SnapshotRate { get; init; } = OneIn(2, 5000, 50_000);
    public int[] LowPriority { get; init; } = OneIn(2, 1, 2);
    public int[] PreVoters { get; init; } = [AllServers, AllServers, SomeServers, 0];
    public int[] QuorumCheckers { get; init; } = [AllServers, AllServers, SomeServers, 0];
    public bool[] LeaseReads { get; init; } = [false, true];
    public int[] ClockDriftPercent { get; init; } = OneIn(2, 20, 50);
    public int[] WithoutLeases { get; init; } = OneIn(5, SomeServers);
    public int[] OlderServers { get; init; } = [0];

    public int[] SnapshotEveryEntries { get; init; } = [4, 10, 10, 40, 40, 150, 1_000_000, 1_000_000];
    public int[] SnapshotLogPercent { get; init; } = [0, 50];
    public int[] TrailingEntries { get; init; } = [0, 5, 50];
    public int[] ChunkBytes { get; init; } = [100, 1000, 64 * 1024];
    public int[] SegmentKilobytes { get; init; } = [4, 8, 16, 64];
    public int[] HistoryBytes { get; init; } = [1 << 26, 1 << 26, 1 << 26, 3_000];
    public int[] UnlikeServers { get; init; } = OneIn(3, SomeServers);
    public int[] ValuesOnDisk { get; init; } = [0, AllServers, SomeServers];

    public LimitChoices Limits { get; init; } = new()
    {
        ValueBytes = [1 << 20, 1 << 20, 60],
        ScanItems = [1000, 1000, 1],
        SessionSeconds = [600, 10, 1, 1, 0.2],
        Sessions = [10_000, 4],
    };

    /// <summary>The sizes that the kind needs. <see cref="SmallSizes"/> draws the others.</summary>
    public Sizes Sizes { get; init; } = Sizes.Default;

    /// <summary>The plain mix; null: it is drawn.</summary>
    public WorkloadMix? Mix { get; init; }
    public int[] PastPercent { get; init; } = OneIn(2, 5, 15);
    public int[] LeasePercent { get; init; } = OneIn(3, 2, 5);
    public int[] Clerks { get; init; } = [1, 2, 2, 3, 3, 4, 6];
    public int[] Callers { get; init; } = [1, 1, 2, 2, 4];
    public int[] Keys { get; init; } = [1, 2, 3, 5, 10];
    public double[] ThinkTime { get; init; } = [0.2, 0.4, 0.8];

    /// <summary>The longer one covers two elections.</summary>
    public double[] AttemptTimeout { get; init; } = [2, 5];
    public int[] OperationTimeoutMs { get; init; } = [0, 0, 0, 10, 100];
    public int[] LogReadPercent { get; init; } = [0, 20, 100];
    public int[] AnyServerPercent { get; init; } = [0, 50, 90];
    public int[] StaleReadPercent { get; init; } = [0, 20];
    public int[] LongValuePercent { get; init; } = OneIn(2, 10, 40);

    /// <summary>Null: the probes are frequent with read leases, and rare without.</summary>
    public double[]? ReadProbeEvery { get; init; }

    public bool ClientsChangeMembers => Etcd is { ChangesMembers: true } || Operations is { ChangesMembers: true };

    /// <summary>Draws an election time-out, and returns the general choices for it.</summary>
    public static SeedChoices General(IDecisions choose) =>
        new(TimeSpan.FromMilliseconds(Pick(choose, "election time-out", 150, 200, 300, 500)));

    public SeedConfiguration Draw(IDecisions choose)
    {
        var nodes = choose.One(Nodes);
        // Two short runs with different settings find more than one that costs twice as much.
        var duration = ElectionTimeout * choose.One(Duration) * (nodes > 5 ? 0.7 : 1);
        var hasReadLeases = choose.One(LeaseReads);
        var limits = Limits.Draw(choose);
        var workload = DrawWorkload(choose, hasReadLeases, limits);
        var roundTrip = FaultChoices.LongestRoundTrip(ElectionTimeout, workload, limits.SessionTimeout);
        var faults = Faults.DrawForCluster(choose, this, nodes, duration, roundTrip);
        var raft = DrawRaft(choose, hasReadLeases, faults);
        var hosted = HostsClass && TestsServers
            ? ClassSettings.Draw(choose, Kind, faults, duration / nodes, ElectionTimeout)
            : null;
        // The host of a class has no option to turn pre-votes off, and Start=Auto takes any term for a running cluster.
        if (hosted is { StartsAuto: true })
            raft = raft with { PreVoters = AllServers };
        var ending = TestsServers ? choose.Choose("last drills", 4) : 0;
        // These checks are long, so only half of the seeds have one. Few seeds have shards, so all of those do.
        var ofLargeStore = ending == 3 ? choose.Choose("large store", Shards > 0 ? 2 : 4) : -1;
        return new SeedConfiguration
        {
            Kind = Kind,
            Etcd = Etcd,
            Operations = Operations,
            Operator = Operator,
            Bottleneck = Bottleneck,
            Directories = Directories,
            HostsClass = HostsClass ? true : null,
            Class = hosted,
            Nodes = nodes,
            Shards = Shards,
            SideGroups = choose.One(SideGroups),
            Faults = Faults.Draw(choose, ElectionTimeout, duration, hasReadLeases),
            ClusterFaults = faults,
            Workload = workload,
            Raft = raft,
            Storage = DrawStorage(choose, limits, raft, duration),
            Sizes = Kind is null or SeedKind.Bottleneck ? Sizes : SmallSizes.Draw(Sizes, choose),
            GivesUpSoon = Kind is not (null or SeedKind.Hours) && choose.Choose("gives up soon", 5) > 0,
            TearsMessages = TestsServers,
            MisplacesWrites = TestsServers && choose.Choose("misplaced writes", 3) > 0,
            ChecksState = TestsServers,
            // With etcd's flags, the operator attaches new services to a node for each of its calls.
            ChecksLeaks = TestsServers && Operator is not { UsesEtcdFlags: true } && choose.Choose("leaks", 4) == 1,
            TracesRequests = TestsServers && choose.Choose("request traces", HostsClass ? 3 : 10) == 1,
            Inspects = ending == 1,
            ChecksShrinking = ending == 2,
            ChecksCatchUp = ofLargeStore == 0,
            ChecksRollingRestart = ofLargeStore == 1,
            ChecksStoreAlone = TestsServers && Often(choose, "store alone"),
            HeldFileEvery = TestsServers ? ElectionTimeout * choose.One(Faults.HeldFileEvery) : default,
        };
    }

    private WorkloadSettings DrawWorkload(IDecisions choose, bool hasReadLeases, KvLimits limits)
    {
        var clerks = choose.One(Clerks);
        var callers = Math.Min(choose.One(Callers), MostCallers / clerks);
        // Many callers make the checker's search long. So do the unknown outcomes of short sessions and time-outs.
        var maySearch = clerks <= 4 && clerks * callers <= 6 && limits.SessionTimeout >= TimeSpan.FromSeconds(1);
        var mix = Mix ?? WorkloadMix.Draw(choose, maySearch, choose.One(PastPercent), choose.One(LeasePercent));
        // Only an idle log lets a server that was cut off win, which is what a read lease must prevent.
        var isIdleAtTimes = TestsServers && choose.Choose("idle", hasReadLeases && Etcd is null ? 3 : 6) == 1;
        var readProbeEvery = ReadProbeEvery ?? (hasReadLeases ? [0.125] : OneIn(2, 0.25, 0.5));
        return new WorkloadSettings
        {
            Clerks = clerks,
            CallersPerClerk = callers,
            Mix = mix,
            Keys = choose.One(Keys),
            ThinkTime = ElectionTimeout * choose.One(ThinkTime),
            AttemptTimeout = ElectionTimeout * choose.One(AttemptTimeout),
            OperationTimeout = TimeSpan.FromMilliseconds(mix.NeedsSearch ? 0 : choose.One(OperationTimeoutMs)),
            LogReadPercent = choose.One(LogReadPercent),
            AnyServerPercent = choose.One(AnyServerPercent),
            StaleReadPercent = choose.One(StaleReadPercent),
            LongValuePercent = choose.One(LongValuePercent),
            ReadProbeEvery = ElectionTimeout * choose.One(readProbeEvery),
            IdleEvery = isIdleAtTimes ? ElectionTimeout * 8 : default,
        };
    }

    private RaftSettings DrawRaft(IDecisions choose, bool hasReadLeases, ClusterFaultSettings faults)
    {
        // Pre-votes and CheckQuorum keep a server that is removed or cut off from disturbing (dissertation §4.2.3).
        var hasOutsiders = ClientsChangeMembers || Operator is not null || Shards > 0
            || faults is not { MembershipEvery.Ticks: 0, DiskLossAfter.Ticks: 0, LosesLinksForGood: false };
        // When leaders change quickly, single entries make a difference.
        var sendsOneByOne = AppendBytes.Contains(1) && faults.LeaderFaultPercent > 0 && Often(choose, "one by one");
        var heartbeatMs = (int)ElectionTimeout.TotalMilliseconds / choose.One(Heartbeats);
        return new RaftSettings
        {
            HeartbeatInterval = TimeSpan.FromMilliseconds(heartbeatMs),
            MaxAppendBytes = sendsOneByOne ? 1 : choose.One(AppendBytes),
            MaxInflightAppends = sendsOneByOne ? 1 : choose.One(InflightAppends),
            MaxInflightBytes = choose.One(InflightBytes),
            MaxUncommittedBytes = choose.One(UncommittedBytes),
            SnapshotBytesPerSecond = choose.One(SnapshotRate),
            LowPriority = choose.One(LowPriority),
            PreVoters = hasOutsiders ? AllServers : choose.Servers(PreVoters),
            QuorumCheckers = hasOutsiders || hasReadLeases ? AllServers : choose.Servers(QuorumCheckers),
            LeaseReads = hasReadLeases,
            ClockDriftPercent = choose.One(ClockDriftPercent),
            WithoutLeases = choose.Servers(WithoutLeases),
            OlderServers = choose.Servers(OlderServers),
        };
    }

    private StorageSettings DrawStorage(IDecisions choose, KvLimits limits, RaftSettings raft, TimeSpan duration)
    {
        // Snapshots contain the history. At a low rate, a long one would take more time than the run.
        var mostHistoryBytes = raft.SnapshotBytesPerSecond > 0 && Etcd is null ? 10_000 : int.MaxValue;
        return new StorageSettings
        {
            SnapshotEveryEntries = choose.One(SnapshotEveryEntries),
            SnapshotLogPercent = choose.One(SnapshotLogPercent),
            TrailingEntries = choose.One(TrailingEntries),
            SnapshotChunkBytes = choose.One(ChunkBytes),
            SegmentBytes = choose.One(SegmentKilobytes) * 1024,
            Store = (KvStoreKind)choose.Choose("store", 2),
            MaxHistoryBytes = Math.Min(choose.One(HistoryBytes), mostHistoryBytes),
            Limits = limits,
            UnlikeServers = choose.Servers(UnlikeServers),
            ValuesOnDisk = choose.Servers(ValuesOnDisk),
            MemoryPressureEvery = TestsServers && Often(choose, "memory pressure") ? duration / 15 : default,
        };
    }
}
