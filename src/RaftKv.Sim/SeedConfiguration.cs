using System.Globalization;
using System.Reflection;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Workload;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>
/// The settings that a seed draws before its world starts. They follow swarm testing (Groce et al., ISSTA 2012): each
/// class of faults is switched off in about half of the seeds, because many faults in some seeds find more bugs than a
/// few faults in every seed.
/// </summary>
internal sealed partial record SeedConfiguration
{
    public required int Nodes { get; init; }
    public required int Clerks { get; init; }

    /// <summary>The callers that share one Clerk. With several, a session has several requests in flight.</summary>
    public required int CallersPerClerk { get; init; }

    public required int Keys { get; init; }

    /// <summary>Other groups on the same servers; see <see cref="SideGroup"/>.</summary>
    public int SideGroups { get; init; }

    /// <summary>The number of shards of another store on the same servers; see <see cref="SideShards"/>.</summary>
    public int Shards { get; init; }

    public required TimeSpan Duration { get; init; }
    public required TimeSpan ThinkTime { get; init; }
    public required WorkloadMix Mix { get; init; }

    public required DeliveryMode Delivery { get; init; }
    public required TimeSpan Latency { get; init; }
    public required Ratio Drop { get; init; }
    public required Ratio Duplicate { get; init; }
    public required Ratio Reorder { get; init; }
    public required Ratio Break { get; init; }

    /// <summary>Mean time between partitions; zero: none.</summary>
    public required TimeSpan PartitionEvery { get; init; }

    /// <summary>Mean time between slow links; zero: none.</summary>
    public required TimeSpan SlowLinkEvery { get; init; }

    /// <summary>Mean time between crashes; zero: none.</summary>
    public required TimeSpan CrashEvery { get; init; }

    /// <summary>The percentage of crashes that are power losses. They lose writes that were not flushed.</summary>
    public required int PowerLossPercent { get; init; }

    /// <summary>Mean time between pauses of a node; zero: none.</summary>
    public required TimeSpan PauseEvery { get; init; }

    /// <summary>True if clocks run at different rates and wall clocks jump.</summary>
    public required bool ClockFaults { get; init; }

    /// <summary>
    /// True if threads of programs change places at locks and atomic operations, and not only where they wait.
    /// </summary>
    public bool SwitchesThreads { get; init; }

    /// <summary>Mean time between errors of a disk; zero: none.</summary>
    public required TimeSpan DiskErrorEvery { get; init; }

    /// <summary>Mean time between hanging disks; zero: none.</summary>
    public TimeSpan DiskHangEvery { get; init; }

    /// <summary>True if there are no other faults. Then the cluster must make progress while a disk hangs.</summary>
    public bool OnlyDisksHang { get; init; }

    /// <summary>Mean time until one server loses its disk for good; zero: never.</summary>
    public required TimeSpan DiskLossAfter { get; init; }

    /// <summary>Whether that disk only has a damaged log then.</summary>
    public bool DamagesLog { get; init; }

    /// <summary>
    /// The percentage of leaders that a fault hits moments after their election. It hits the others later. 0: no leader
    /// faults.
    /// </summary>
    public required int LeaderFaultPercent { get; init; }

    /// <summary>
    /// The percentage of leaders that are cut off right after their election, until the next one is; 0: none.
    /// </summary>
    public int RivalPercent { get; init; }

    /// <summary>
    /// True if replies to a leader are held back until it leads again. There are no other faults.
    /// </summary>
    public bool HoldsReplies { get; init; }

    /// <summary>
    /// True if all machines stand still for weeks. Soon after that, a count of milliseconds in 32 bits overflows.
    /// </summary>
    public bool StandsStill { get; init; }

    /// <summary>
    /// True if some links stay down after the other faults. A majority of the servers is connected, and must serve
    /// clients.
    /// </summary>
    public bool LosesLinksForGood { get; init; }

    /// <summary>Mean time between transfers of leadership and orderly shutdowns; zero: none.</summary>
    public required TimeSpan TransferEvery { get; init; }

    /// <summary>The id of a server with a lower election priority; 0: none.</summary>
    public required int LowPriority { get; init; }

    /// <summary>Mean time between changes of membership; zero: none.</summary>
    public required TimeSpan MembershipEvery { get; init; }

    /// <summary>Mean duration of a disk flush.</summary>
    public required TimeSpan FlushLatency { get; init; }

    public required TimeSpan ElectionTimeout { get; init; }
    public required TimeSpan HeartbeatInterval { get; init; }

    /// <summary>The time after which a Clerk tries another server.</summary>
    public required TimeSpan AttemptTimeout { get; init; }

    /// <summary>The time after which a Clerk gives an operation up; zero: never.</summary>
    public TimeSpan OperationTimeout { get; init; }

    /// <summary>
    /// The servers that use pre-votes: bit n for server n. In some seeds only some do, as during an upgrade.
    /// </summary>
    public required int PreVoters { get; init; }

    /// <summary>The servers that use CheckQuorum: bit n for server n.</summary>
    public required int QuorumCheckers { get; init; }

    /// <summary>
    /// True if leaders hold leases. Then all servers use CheckQuorum, and clocks drift by at most
    /// <see cref="ClockDriftPercent"/>.
    /// </summary>
    public required bool LeaseReads { get; init; }

    /// <summary>The bound on clock drift that leases rely on.</summary>
    public required int ClockDriftPercent { get; init; }

    /// <summary>The percentage of reads that go through the log.</summary>
    public required int LogReadPercent { get; init; }

    /// <summary>The percentage of the other reads that any server may answer.</summary>
    public required int AnyServerPercent { get; init; }

    /// <summary>The percentage of the other reads that are stale reads from one server.</summary>
    public required int StaleReadPercent { get; init; }

    /// <summary>Mean time between <see cref="ReadProbes"/>; zero: none.</summary>
    public required TimeSpan ReadProbeEvery { get; init; }

    /// <summary>The percentage of written values that fill several disk sectors.</summary>
    public required int LongValuePercent { get; init; }

    public required int MaxAppendBytes { get; init; }
    public required int MaxInflightAppends { get; init; }
    public required int MaxInflightBytes { get; init; }
    public required int MaxUncommittedBytes { get; init; }

    /// <summary>0: no limit.</summary>
    public required int SnapshotBytesPerSecond { get; init; }

    public required int SnapshotEveryEntries { get; init; }

    /// <summary>0: the size of the state does not delay a snapshot.</summary>
    public int SnapshotLogPercent { get; init; }

    public required int TrailingEntries { get; init; }
    public required int SnapshotChunkBytes { get; init; }
    public required int SegmentBytes { get; init; }
    public required KvStoreKind Store { get; init; }

    /// <summary>See <see cref="KvOptions.MaxHistoryBytes"/>.</summary>
    public int MaxHistoryBytes { get; init; } = 1 << 26;

    public required KvLimits Limits { get; init; }

    /// <summary>
    /// The servers with the other kind of store and other limits: bit n for server n. The log must mean the same to
    /// them.
    /// </summary>
    public required int UnlikeServers { get; init; }

    /// <summary>The servers that have most of their values on the disk: bit n for server n.</summary>
    public int ValuesOnDisk { get; init; }

    /// <summary>Returns one line for each setting.</summary>
    public IEnumerable<string> Describe()
    {
        foreach (var property in typeof(SeedConfiguration).GetProperties())
            yield return $"{property.Name,-22} {Text(property.GetValue(this))}";
    }

    /// <summary>Describes the settings that differ in another configuration: <c>Nodes 3 → 2</c>.</summary>
    public IEnumerable<string> ChangesTo(SeedConfiguration other) =>
        from property in typeof(SeedConfiguration).GetProperties()
        where !Equals(property.GetValue(this), property.GetValue(other))
        select $"{property.Name} {Text(property.GetValue(this))} → {Text(property.GetValue(other))}";

    /// <summary>The store and the limits of a server.</summary>
    public KvOptions OptionsOf(NodeId server) => (UnlikeServers >> server.Value & 1) == 0
        ? new() { Store = Store, Limits = Limits, MaxHistoryBytes = MaxHistoryBytes }
        : new()
        {
            Store = 1 - Store,
            MaxHistoryBytes = MaxHistoryBytes,
            Limits = Limits with
            {
                MaxValueBytes = 40,
                MaxTransactionBytes = 100,
                MaxScanItems = 2,
                MaxSessions = Limits.MaxSessions + 1,
                SessionTimeout = 1.5 * Limits.SessionTimeout,
            },
        };

    private static string Text(object? value) => value switch
    {
        TimeSpan time => Seconds.Duration(time),
        KvLimits limits => string.Join(", ", typeof(KvLimits)
            .GetProperties(BindingFlags.Instance | BindingFlags.Public)
            .Select(limit => $"{limit.Name} {Text(limit.GetValue(limits))}")),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture) ?? "",
    };
}
