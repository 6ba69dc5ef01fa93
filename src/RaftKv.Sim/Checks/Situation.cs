using System.Text.Json;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Situations in which bugs hide, and which few seeds reach. A sweep counts them, and reports those that no seed has
/// reached: there, it proves nothing.
/// </summary>
internal enum Situation
{
    /// <summary>A server drops entries that a newer leader does not have.</summary>
    EntriesReplaced,

    /// <summary>A server gets a snapshot because its leader has dropped the entries that it needs.</summary>
    SnapshotReceived,

    /// <summary>A server starts from a snapshot that consists of a whole state and later changes.</summary>
    StartFromChanges,

    /// <summary>A new leader has entries of several earlier terms that are not committed.</summary>
    ElectedWithEntriesOfSeveralTerms,

    /// <summary>A leader is elected by the old and the new voters.</summary>
    ElectedWhileMembersChange,

    /// <summary>A leader is elected soon after the process of the last one has ended.</summary>
    ElectedWithoutTimeout,

    /// <summary>A leader manages its own removal.</summary>
    LeaderRemovesItself,

    /// <summary>The disk of a leader reports an error.</summary>
    DiskOfLeaderFails,

    /// <summary>A server cannot delete an old file, because another program holds it open.</summary>
    OldFileHeld,

    /// <summary>A server with a damaged log gets new data from the others.</summary>
    DamagedLogRepaired,

    /// <summary>A server moves values to its disk, because they take too much memory.</summary>
    ValuesOnDisk,

    /// <summary>Values must give way to another use of the memory.</summary>
    ValuesGiveWay,

    /// <summary>A leader gets replies to the requests of its earlier leadership.</summary>
    RepliesToEarlierLeadership,

    /// <summary>A leader is elected while links between servers are down for good.</summary>
    ElectedInLastingPartition,

    /// <summary>A fault hits a leader, and spares a majority.</summary>
    LeaderOfHealthyMajorityFails,

    /// <summary>A backup is complete, and a steady client was served meanwhile.</summary>
    BackupBesideSteadyClient,

    /// <summary>A rolling upgrade is complete, and a steady client was served meanwhile.</summary>
    UpgradeBesideSteadyClient,

    /// <summary>A voter is replaced, and a steady client was served meanwhile.</summary>
    ReplacementBesideSteadyClient,

    /// <summary>The clocks of all servers pass 2³¹ ms.</summary>
    ProcessesOlderThan25Days,

    /// <summary>A write reaches the log again after it was applied.</summary>
    WriteRepeated,

    /// <summary>A write comes after the end of its session.</summary>
    WriteAfterEndOfSession,

    /// <summary>A write exceeds a limit that depends on the state.</summary>
    WriteExceedsLimit,

    /// <summary>A client gives up a write that was certainly not applied.</summary>
    WriteGivenUpInTime,

    /// <summary>A write waits before the leader's log.</summary>
    WriteWaitsBeforeLog,

    /// <summary>A leader drops such a write, because its caller has gone.</summary>
    WriteDroppedBeforeLog,

    /// <summary>A request waits in its client, although the connection is open.</summary>
    RequestQueued,

    /// <summary>A client drops such a request, and counts it as not applied.</summary>
    QueuedRequestDropped,

    /// <summary>A queued write goes to the leader that the answer to another one has named.</summary>
    QueuedWriteRedirected,

    /// <summary>A request passes the others of its client on a second connection.</summary>
    RequestOnSecondConnection,

    /// <summary>A leader answers a read by its lease.</summary>
    ReadByLease,

    /// <summary>A server returns fewer keys than a scan asked for and found.</summary>
    PageCutShort,

    /// <summary>A client wants a revision that was compacted.</summary>
    RevisionCompacted,

    /// <summary>A long read fails, because it keeps too much compacted history.</summary>
    ReadTooSlow,

    /// <summary>A client gets a lock that another one has not released, because the lease has ended.</summary>
    LockOutlivesItsOwner,

    /// <summary>Shards reach other servers while clients use them.</summary>
    ShardsMoved,

    /// <summary>A crash or an error of the disk ends a command of the operator.</summary>
    CommandInterrupted,

    /// <summary>A backup becomes a new cluster.</summary>
    StoreRestored,

    /// <summary>The nodes that have survived become a new cluster.</summary>
    StoreRecovered,

    /// <summary>A node refuses the leader of another cluster of the same name.</summary>
    OtherClusterRefused,

    /// <summary>A node has missed a second founding or restore, and stays out of that life.</summary>
    OtherLifeRefused,

    /// <summary>A founder has lost its directory, and its founding or restore is repeated.</summary>
    FounderSetUpAgain,

    /// <summary>The health check reports a directory that is empty or an old copy.</summary>
    LostDataReported,

    /// <summary>A leader raises the alarm NOSPACE.</summary>
    NoSpaceRaised,

    /// <summary>Several reads of the etcd API begin in one turn, and share a read barrier.</summary>
    ReadBarrierShared,

    /// <summary>The state of a class changes while several callers wait for the same query.</summary>
    QueryShared,

    /// <summary>A class that has run commands begins a newer version.</summary>
    ClassUpgradedWithData,

    /// <summary>A committed entry waits while its leader checks a version for several election time-outs.</summary>
    EntryWaitsForLongCheck,

    /// <summary>A leader takes the move of a shard back, because the new node has too little memory.</summary>
    ShardMoveTakenBack,

    /// <summary>A full disk ends a snapshot or another growing file, and the server goes on.</summary>
    SnapshotGivenUpOnFullDisk,

    /// <summary>A server refuses a backup, because its disk has no room.</summary>
    BackupRefused,

    /// <summary>A store has filled the disks of its members, and refuses to grow.</summary>
    StoreFillsDisks,

    /// <summary>Another program has filled the disks of a store, and has freed them again.</summary>
    DiskShortagePasses,

    /// <summary>The cluster of a class grows from one server to three.</summary>
    ClassGrown,

    /// <summary>A lone member with a lost sector becomes a new cluster.</summary>
    LoneMemberSalvaged,

    /// <summary>A running node notices that its log is deleted.</summary>
    LostLogNoticed,

    /// <summary>All nodes have lost their logs, and give a backup from their memory.</summary>
    BackupFromMemory,

    /// <summary>A node crashes when it has just created, renamed or deleted a file.</summary>
    CrashAfterChangeOfFiles,

    /// <summary>A server installs a snapshot, and keeps later entries with a change of members.</summary>
    SnapshotBeforeChangeOfMembers,

    /// <summary>A leader sends entries that only its disk still has.</summary>
    SpilledEntriesSent,

    /// <summary>A member of a large store restarts, and gets entries that the leader's log has dropped.</summary>
    RestartWithoutSnapshot,

    /// <summary>A leader is asked to promote a learner that restores a snapshot.</summary>
    PromotionDuringRestore,

    /// <summary>A call of the etcd API loses its key while it waits for a lock or an election.</summary>
    WaiterLosesItsKey,

    /// <summary>The data of a recovery names a learner.</summary>
    RecoveredWithLearner,

    /// <summary>The data of a recovery ends in the middle of a change of members.</summary>
    RecoveredWhileMembersChange,

    /// <summary>After the faults, a majority that can spare no server elects a leader.</summary>
    ElectedByBareMajority,

    /// <summary>A member has its own directory again, after a start without it.</summary>
    DirectoryReturned,

    /// <summary>A learner that has lost its directory gets the data again.</summary>
    WipedLearnerRefilled,

    /// <summary>A founder that has lost its directory hears nobody, and founds again.</summary>
    FoundedAgain,

    /// <summary>A follower gets the result of a command that it has passed to its leader.</summary>
    CommandForwarded,

    /// <summary>A leader steps down, because a majority cannot read one of its commands.</summary>
    LeaderYieldsToOldBuilds,

    /// <summary>An old build refuses a call, because it cannot get past a committed command.</summary>
    HeldUpServerRefuses,

    /// <summary>An old build stops before a stored command that it refuses.</summary>
    OldBuildStops,

    /// <summary>An old build applies such a command, because its operator has accepted it.</summary>
    OldBuildAppliesUnreadable,

    /// <summary>An asynchronous state machine applies several commands in one batch.</summary>
    CommandsBatched,

    /// <summary>A server of a class learns that it differs.</summary>
    ClassDiffers,

    /// <summary>A server of a class has another state than its leader at a comparison.</summary>
    ClassStatesDiffer,

    /// <summary>A server of a class starts under the next .NET, after a stop with a snapshot.</summary>
    RuntimeChanged,

    /// <summary>A server of a class refuses the next .NET, because it would replay commands.</summary>
    RuntimeRefused,

    /// <summary>The operator makes one server's state the truth for all.</summary>
    ClassTrusted,

    /// <summary>A follower is behind and advances, while the leader has compacted what its watches need.</summary>
    LateMemberKeepsWatches,

    /// <summary>The answer to a forwarded command is lost, and then its leader is replaced.</summary>
    PlacementLostWithLeader,

    /// <summary>A demoted voter loses its disk in an idle cluster, and gets the data again.</summary>
    DemotedVoterRefilled,

    /// <summary>A leader tells a member of its removal.</summary>
    RemovedMemberTold,

    /// <summary>A member learns from the others that they have removed it while it was cut off.</summary>
    MissedRemovalNoticed,

    /// <summary>The successor of a transfer deposes the leader, and then is not elected.</summary>
    SuccessorLosesElection,

    /// <summary>Several leaders in a row hand over, because each one applies more slowly than its followers.</summary>
    SeveralLeadersHandOver,

    /// <summary>A late follower applies a change between two polls of its watch.</summary>
    ChangeBetweenPolls,

    /// <summary>A replica refuses to start, because its state machine throws in a restore.</summary>
    RestoreFails,
}

/// <summary>The situations that one run has reached.</summary>
internal sealed class Situations
{
    private readonly bool[] _reached = new bool[Enum.GetValues<Situation>().Length];

    /// <summary>The situations, in their order.</summary>
    public IEnumerable<Situation> Reached => Enum.GetValues<Situation>().Where(each => _reached[(int)each]);

    /// <summary>Records a situation.</summary>
    public void Reach(Situation situation) => _reached[(int)situation] = true;

    /// <summary>The value of <see cref="SeedResult.Situations"/>.</summary>
    public OrderedDictionary<string, bool> ByName() => new(
        Enum.GetValues<Situation>().Select(each => KeyValuePair.Create(each.Name, _reached[(int)each])));
}

/// <summary>Situations in the results of seeds and sweeps, which know them by name.</summary>
internal static class SituationNames
{
    extension(Situation situation)
    {
        public string Name => JsonNamingPolicy.CamelCase.ConvertName($"{situation}");
    }

    public static bool HasReached(this SeedResult result, Situation situation) =>
        result.Situations.GetValueOrDefault(situation.Name);
}
