using System.Text.Json.Serialization;
using RaftKv.Consensus;

namespace RaftKv.Sim.Settings;

/// <summary>
/// The settings that a seed draws before its world starts. They follow swarm testing (Groce et al., ISSTA 2012): each
/// class of faults is switched off in about half of the seeds, because many faults in some seeds find more bugs than a
/// few faults in every seed.
/// </summary>
internal sealed record SeedConfiguration : ScenarioSettings
{
    /// <summary>The kind that has given the other settings their ranges; null: no sweep has drawn them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public SeedKind? Kind { get; init; }

    /// <summary>Whether the seed has faults or clients that its kind lacks; see <see cref="Crossings"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsCrossed { get; init; }

    public required int Nodes { get; init; }

    /// <summary>Other groups on the same servers; see <c>SideGroup</c>.</summary>
    public int SideGroups { get; init; }

    /// <summary>The number of shards of the store; 0: none.</summary>
    public int Shards { get; init; }

    /// <summary>
    /// Whether a connection that has lost bytes breaks within an election time-out. Otherwise it blocks for seconds, as
    /// TCP does, and a short run has little time left with a working cluster.
    /// </summary>
    public bool GivesUpSoon { get; init; }

    /// <summary>
    /// Whether the connections of a scripted run open at once, and each message takes exactly the latency. The Raft
    /// paper has no connections, and a handshake would triple the time of a first vote.
    /// </summary>
    public bool ConnectsAtOnce { get; init; }

    /// <summary>Whether a connection may end in the middle of a message.</summary>
    public bool TearsMessages { get; init; }

    /// <summary>Whether damage to a file may be a <see cref="Sim.Faults.MisplacedWrite"/>.</summary>
    public bool MisplacesWrites { get; init; }

    /// <summary>Mean time between <see cref="Sim.Faults.HeldFileFaults"/>; zero: the disks are not Windows'.</summary>
    public TimeSpan HeldFileEvery { get; init; }

    /// <summary>Whether each start of a server draws its <see cref="Cluster.OwnOptions"/>.</summary>
    public bool VariesOptions { get; init; }

    /// <summary>Whether the seed has <see cref="Sim.Faults.StartFaults"/>.</summary>
    public bool FailsStarts { get; init; }

    /// <summary>Mean time between <see cref="Sim.Faults.ConnectionFloods"/>; zero: none.</summary>
    public TimeSpan FloodEvery { get; init; }

    /// <summary>Like <see cref="ClusterFaultSettings.SpareDiskBytes"/>, for machines that come later.</summary>
    public int SpareBytesOfNewDisks { get; init; }

    /// <summary>Whether a <see cref="Sim.Faults.RecoveryUnderLoad"/> follows the faults.</summary>
    public bool RecoversUnderLoad { get; init; }

    /// <summary>Whether the run checks what servers believe and keep, and how fast they recover.</summary>
    public bool ChecksState { get; init; }

    /// <summary>Whether it also checks their protocol and all groups, and ends with final checks.</summary>
    public bool Inspects { get; init; }

    /// <summary>Whether it ends with a <see cref="Cluster.ShrinkCheck"/>, if its limits allow that.</summary>
    public bool ChecksShrinking { get; init; }

    /// <summary>Whether it ends with a <see cref="Sim.Faults.CatchUpCheck"/>, if its limits allow that.</summary>
    public bool ChecksCatchUp { get; init; }

    /// <summary>Whether it ends with a <see cref="Sim.Faults.RollingRestartCheck"/>, if that is possible.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool ChecksRollingRestart { get; init; }

    /// <summary>Whether all requests have spans; see <see cref="Checks.SpanCheck"/>.</summary>
    public bool TracesRequests { get; init; }

    /// <summary>Whether the run begins with requests to a store without a cluster.</summary>
    [JsonPropertyName("drillsStore")]
    public bool ChecksStoreAlone { get; init; }

    /// <summary>Whether the nodes at rest get a <see cref="Cluster.Census"/>.</summary>
    [JsonPropertyName("drillsParts")]
    public bool ChecksLeaks { get; init; }

    public required ClusterFaultSettings ClusterFaults { get; init; }
    public required WorkloadSettings Workload { get; init; }
    public required RaftSettings Raft { get; init; }
    public required StorageSettings Storage { get; init; }
    public Sizes Sizes { get; init; } = Sizes.Default;

    /// <summary>The etcd clients that replace the Clerks; null: none.</summary>
    public EtcdSettings? Etcd { get; init; }

    /// <summary>The Clerks' mix of every operation; null: they use the plain mix.</summary>
    public OperationSettings? Operations { get; init; }

    /// <summary>Whether the servers host a replicated class, whose clients replace the Clerks; null: no.</summary>
    public bool? HostsClass { get; init; }

    /// <summary>What happens to the sweep's own class; null: it stays without a version.</summary>
    public ClassSettings? Class { get; init; }

    /// <summary>The operator, who founds the cluster and changes it; null: none.</summary>
    public OperatorSettings? Operator { get; init; }

    /// <summary>The lasting bottleneck and its load, which replace all faults and clients; null: none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public BottleneckSettings? Bottleneck { get; init; }

    /// <summary>The disks that never grow, and the client that fills them; null: none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public FixedDiskSettings? FixedDisks { get; init; }

    /// <summary>The faults that spare a majority, and the routine work beside them; null: none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public AvailabilitySettings? Availability { get; init; }

    /// <summary>The last phase, which times every kind of client beside a sick minority; null: none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public SickMinoritySettings? SickMinority { get; init; }

    /// <summary>The last phase, whose fault no client may notice; null: none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public HiccupSettings? Hiccup { get; init; }

    /// <summary>The branch at which the last phase aims its faults; null: none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RareBranch? RareBranch { get; init; }

    /// <summary>How machines come back without their directories; null: they do not.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DirectorySettings? Directories { get; init; }

    /// <summary>A user's programs, which replace the cluster and its clients; null: none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public EmbeddedSettings? Embedded { get; init; }

    /// <summary>What a user has done in the page of <c>play</c>, in the order of time; null: no user.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<UserAction>? Script { get; init; }

    /// <summary>The election time-out of the servers. It also sets the length of faults.</summary>
    public TimeSpan ElectionTimeout => Faults.TimeScale;

    /// <summary>Whether no fault, client or operator changes the members of the first group.</summary>
    public bool HasFixedMembers() => Operator is null && Operations is not { ChangesMembers: true }
        && Availability is not { ReplacesMembers: true } && Directories is null
        && ClusterFaults is { MembershipEvery.Ticks: 0, DiskLossAfter.Ticks: 0, HasLearner: false };

    /// <summary>
    /// Whether the machines know the date, so that a restore moves the revision to their clock. Otherwise they are
    /// before that clock's start. The oracle of etcd must know the new revision beforehand.
    /// </summary>
    public bool HasRightDate() =>
        this is { Operator: not null, Etcd: null, HostsClass: not true, Faults.ClockFaults: false };
}
