using RaftKv.Sim.Settings;
using static RaftKv.Sim.Settings.FaultTraits;
using static RaftKv.Sim.Settings.FeatureTraits;
using Exclusion = RaftKv.Sim.Checks.SeedCheck.Exclusion;
using Share = RaftKv.Sim.Checks.SeedCheck.Share;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Says which seeds each check judges. A test requires that a check meets every feature that it does not exclude here,
/// and another one writes this list into the README.
/// </summary>
internal static class SeedChecks
{
    /// <summary>The size of each value that <see cref="Shrinking"/> writes and deletes.</summary>
    public const int BallastValueBytes = 16 * 1024;

    private const string NotBuilt = "not implemented";
    private const string NoLargeStore = "no follower can be spared, or the store is large, in alarm or short of heap";

    // Parts of features, which only checks tell apart.
    private static readonly Trait _tally = new("another state machine", seed => seed.Operations is { HasTally: true });

    private static readonly Trait _operatorWithFlags = new(
        "an operator with etcd's flags", seed => seed.Operator is { UsesEtcdFlags: true });

    private static readonly Exclusion _otherClients = new([EtcdClients, Class], "their clients replace the Clerks");
    private static readonly Exclusion _users = new([FeatureTraits.ClerkUsers], "its own Clerk has no certificate");
    private static readonly Share _inspected = new("a quarter", seed => seed.Inspects);
    private static readonly Share _finalChecks = new("a third", seed => seed.Etcd is { HasFinalChecks: true });

    private static readonly Exclusion[] _besideFinalChecks =
        [new([Operator, LostDirectories, SteadyClient, Hours], NotBuilt)];

    private static readonly Exclusion[] _besideLargeStore =
        [_users, new([Operator, Hours, SlowConnects, _tally], NotBuilt)];

    public static SeedCheck Invariants { get; } = new(
        "Raft's invariants", "ClusterChecks.cs",
        "Raft's invariants hold after every step, in every group. Leases stand still without a leader")
    {
        JudgesOwnPlans = true,
    };

    public static SeedCheck Beliefs { get; } = new(
        "beliefs and bounds", "ServerBeliefs.cs", "The servers' beliefs are true, and they keep to their bounds")
    {
        DrawnBy = new("all that test the servers", seed => seed.ChecksState),
    };

    public static SeedCheck Recovery { get; } = new(
        "recovery", "Simulation.cs", "After the faults, the clients get their answers and the logs agree");

    public static SeedCheck UnderLoad { get; } = new(
        "catch-up under load", "RecoveryUnderLoad.cs",
        "After the faults, each member catches up under a light load, and the routine work goes on")
    {
        Needs = LoadedRecovery,
    };

    public static SeedCheck WithoutDirectories { get; } = new(
        "members without their data", "SupervisedMember.cs",
        "A member that starts with an empty directory casts no second vote, and founds no second cluster")
    {
        Needs = LostDirectories,
    };

    public static SeedCheck Clerks { get; } = new(
        "Clerks against the oracle", "CheckedStore.cs",
        "Each answer, watch event, expiry of a lease and owner of a lock agrees with the oracle")
    {
        Excludes = [_otherClients, new([FeatureTraits.ClerkUsers], "the next check includes this one")],
    };

    public static SeedCheck Permissions { get; } = new(
        "Clerks and permissions against the oracle", "ClerkUsers.cs",
        "The same, and a request is denied exactly when the oracle denies it")
    {
        Needs = FeatureTraits.ClerkUsers,
    };

    public static SeedCheck Linearizability { get; } = new(
        "linearizability", "CheckedHistory.cs",
        "The checker finds an order that explains the answers, until a restore or a recovery")
    {
        Excludes =
        [
            _otherClients, new([EveryOperation], "the checker knows only the plain mix"),
            new([Shards], "the checker knows no requests that span shards"),
        ],
    };

    public static SeedCheck Deadlines { get; } = new(
        "deadlines without faults", "Deadlines.cs",
        "A watch gets its event, a waiter its lock and a lease its end within two election timeouts, also on shards. "
        + "Side groups restart all the time, so only the store beside them is timed")
    {
        Needs = PunctualCalls,
    };

    public static SeedCheck Metrics { get; } = new(
        "the leader's metrics", "ServerMetrics.cs", "The metrics count the keys, leases and entries of the oracle")
    {
        Excludes = [_otherClients, new([Shards], NotBuilt)],
        SkippedIf = "the cluster is not at rest",
    };

    public static SeedCheck EtcdOracle { get; } = new(
        "the etcd API against the oracle", "Judgement.cs",
        "The oracle gives the same answers in some order of the calls. Watches and snapshots have exactly its changes")
    {
        Needs = EtcdClients,
    };

    public static SeedCheck EtcdStreams { get; } = new(
        "permissions and streams", "EtcdFinalChecks.cs",
        "A user who lacks one permission is denied each call that needs it. Streams respond, and tokens end")
    {
        Needs = EtcdClients,
        DrawnBy = _finalChecks,
        Excludes = _besideFinalChecks,
    };

    public static SeedCheck GoodClient { get; } = new(
        "a good client beside a slow one", "GoodClientCheck.cs",
        "A good client is served at the first attempt, in a full store and beside a client that reads nothing")
    {
        Needs = EtcdClients,
        DrawnBy = _finalChecks,
        Excludes = _besideFinalChecks,
    };

    public static SeedCheck EtcdImport { get; } = new(
        "the import of an etcd snapshot", "MoveCheck.cs",
        "A new cluster begins with the store of that snapshot")
    {
        Needs = EtcdClients,
        SkippedIf = "no client has saved a snapshot",
    };

    public static SeedCheck ReplicatedClass { get; } = new(
        "the replicated class", "ClassHistory.cs",
        "Calls are linearizable. All servers repeat the commands and timers with the same results, also from files")
    {
        Needs = Class,
    };

    public static SeedCheck EmptyDirectories { get; } = new(
        "Start=Auto", "AutoStart.cs",
        "A server that has lost its data never starts, and a new one waits under an unused id")
    {
        Needs = FeatureTraits.AutoStart,
    };

    public static SeedCheck Difference { get; } = new(
        "a server that differs", "ClassDrift.cs", "It stops answering, and the operator's trust repairs it")
    {
        Needs = Class,
        DrawnBy = new("about half", seed => seed.Class is { DriftsAtEnd: true }),
        Excludes =
        [
            new([Operator, SteadyClient], "their operator deploys the versions"),
            new([LostDirectories, FastFailovers, HeldReplies, Hours], "these scripts count on calm servers"),
        ],
    };

    public static SeedCheck LastVersion { get; } = new(
        "a last version", "VersionPauses.cs", "A version whose check takes several timeouts begins after one check")
    {
        Needs = Class,
        DrawnBy = new("about half", seed => seed.Class is { DeploysAtEnd: true, VersionWork.Ticks: > 0 }),
        Excludes =
        [
            new([Operator, SteadyClient], "their operator deploys the versions"),
            new([LostDirectories, FastFailovers, HeldReplies, Hours], "these scripts count on calm servers"),
        ],
    };

    public static SeedCheck Procedures { get; } = new(
        "the operator's procedures", "OperatorProcedures.cs",
        "Backups, restores, repairs, upgrades and moves of shards keep the promises of the manual")
    {
        Needs = Operator,
    };

    public static SeedCheck Availability { get; } = new(
        "availability", "AvailabilityCheck.cs", "A healthy majority serves a call within ten election timeouts")
    {
        Needs = SteadyClient,
    };

    public static SeedCheck SickMinority { get; } = new(
        "clients beside a sick minority", "SickMinorityPhase.cs",
        "In a new cluster, Clerks and etcd's Go client get their calls, events, locks and renewals within ten election "
        + "timeouts. No removal counts on a voter that stores nothing. No member is wrong about itself")
    {
        DrawnBy = new("three in ten: the focus `sick`", seed => seed.SickMinority is not null),
    };

    public static SeedCheck Hiccups { get; } = new(
        "clients beside a short fault", "HiccupPhase.cs",
        "In a new cluster, a hiccup, a restart or a follower that lags costs no call, watch or place in a lock, also "
        + "with one endpoint or without retries. No member is wrong about itself")
    {
        DrawnBy = new("a tenth: the focus `hiccups`", seed => seed.Hiccup is not null),
    };

    public static SeedCheck RareBranches { get; } = new(
        "a rare branch", "RareBranchPhase.cs",
        "In a new cluster, a submitted command has a true outcome, a wiped learner gets its data, a removed member "
        + "learns of that, a failed transfer is reported, and useless hand-overs become rare. Neither a late "
        + "follower nor a failed restore loses anything")
    {
        DrawnBy = new("a fifth: the focus `aimed`", seed => seed.RareBranch is not null),
    };

    public static SeedCheck Protocol { get; } = new(
        "the protocol", "PortTap.cs",
        "A node answers each request once, and welcomes no node of another cluster")
    {
        DrawnBy = _inspected,
    };

    public static SeedCheck DamagedCopy { get; } = new(
        "a damaged copy", "DamagedCopyCheck.cs",
        "A damaged copy of a node's first directory is refused, unless it yields the same state")
    {
        DrawnBy = _inspected,
        SkippedIf = "the drawn node is down or has another directory",
    };

    public static SeedCheck Latency { get; } = new(
        "latency without faults", "CalmCheck.cs",
        "With fast links and disks, no read, commit or transfer waits for a timer. A Clerk leaves a hanging leader. "
        + "A follower that moves to another host is back before TCP gives up")
    {
        DrawnBy = _inspected,
        Excludes =
        [
            _users, new([SlowConnects], "its Clerk must connect quickly"),
            new([Operator, EtcdClients, Shards], NotBuilt),
        ],
        SkippedIf = "there are fewer than three voters, or a member does not follow the leader",
    };

    public static SeedCheck Stop { get; } = new(
        "an orderly stop", "OrderlyStop.cs", "A node that stops leaves no call, timer, connection, file or memory")
    {
        DrawnBy = _inspected,
    };

    public static SeedCheck Leaks { get; } = new(
        "leaks", "Census.cs", "At rest, a node has no stopped replica, and no more items than its peers explain")
    {
        DrawnBy = new("a quarter: the focus `parts`", seed => seed.ChecksLeaks),
        Excludes = [new([_operatorWithFlags], "the operator attaches new services to a node for each call")],
    };

    public static SeedCheck Spans { get; } = new(
        "request traces", "SpanCheck.cs", "Each span of a server continues the trace of a client")
    {
        DrawnBy = new("a tenth, and a third of those with a class", seed => seed.TracesRequests),
    };

    public static SeedCheck StoreAlone { get; } = new(
        "the store alone", "StoreAloneCheck.cs",
        "A store without a cluster agrees with the oracle at the edges of its limits, in views and after snapshots")
    {
        DrawnBy = new("half", seed => seed.ChecksStoreAlone),
    };

    public static SeedCheck Shrinking { get; } = new(
        "the disk of deleted data", "ShrinkCheck.cs",
        "After a large deletion, a compaction and a power loss, the files of each member shrink by themselves")
    {
        DrawnBy = new("a few in a hundred", seed => seed.ChecksShrinking && TakesBallast(seed)),
        Excludes =
        [
            _users, new([FullStore], "its data does not fit into their quota"),
            new([Operator, Hours, SlowConnects, EtcdClients, Class, Shards, SideGroups], NotBuilt),
        ],
        SkippedIf = "the store is not small",
    };

    public static SeedCheck CatchUp { get; } = new(
        "the catch-up of a large store", "CatchUpCheck.cs",
        "A follower catches up under writes with at most two snapshots, and gets no vote during a restore")
    {
        DrawnBy = new("a few in a hundred", seed => seed is { ChecksCatchUp: true, Sizes.SpilledStates: > 0 }),
        Excludes = _besideLargeStore,
        SkippedIf = NoLargeStore,
    };

    public static SeedCheck RollingRestart { get; } = new(
        "a rolling restart of a large store", "RollingRestartCheck.cs",
        "A follower and the leader restart in order under writes, and need no snapshot")
    {
        DrawnBy = new("a few in a hundred", seed => seed is { ChecksRollingRestart: true, Sizes.SpilledStates: > 0 }),
        Excludes = _besideLargeStore,
        SkippedIf = NoLargeStore,
    };

    public static SeedCheck Throughput { get; } = new(
        "work behind a bottleneck", "BottleneckSimulation.cs",
        "Calls, terms and bytes keep to what a slow link or disk allows, and the answers agree with the log")
    {
        Needs = Bottleneck,
        JudgesOwnPlans = true,
    };

    public static SeedCheck Disks { get; } = new(
        "the manual's disks", "FixedDiskSimulation.cs",
        "A store is refused only when two snapshots and the log exceed a majority's disks. It grows after deletions")
    {
        Needs = FixedDisks,
        JudgesOwnPlans = true,
    };

    public static SeedCheck Programs { get; } = new(
        "nodes in a user's programs", "EmbeddedSimulation.cs",
        "Such nodes keep their writes, their incarnation and their users. A fault stops only its own group. A full "
        + "heap, or a state machine's full disk, leaves no trace")
    {
        Needs = SeedCheck.Embedded,
        JudgesOwnPlans = true,
    };

    /// <summary>All checks, in the order of this file.</summary>
    public static IEnumerable<SeedCheck> All => typeof(SeedChecks).GetProperties()
        .Where(property => property.PropertyType == typeof(SeedCheck))
        .OrderBy(property => property.MetadataToken)
        .Select(property => (SeedCheck)property.GetValue(null)!);

    /// <summary>Whether all servers take the values of the ballast, and think its deletion worth a snapshot.</summary>
    private static bool TakesBallast(SeedConfiguration seed) => seed.Sizes.ShrunkBytes < BallastValueBytes
        && seed.Storage is { UnlikeServers: 0, Limits.MaxValueBytes: >= BallastValueBytes };
}
