namespace RaftKv.Sim.Cluster;

/// <summary>
/// The states in which a server has begun some work, and continues it in a later turn. <see cref="OpenWaits"/> says how
/// each one is recognised.
/// </summary>
internal enum WaitKind
{
    /// <summary>Entries are on their way to the disk.</summary>
    LogFlush,

    /// <summary>A proposal waits until its entry is applied.</summary>
    Proposal,

    /// <summary>A proposal waits until a snapshot has made room in the log.</summary>
    PacedProposal,

    /// <summary>A write waits before the log, because of a backlog.</summary>
    QueuedWrite,

    /// <summary>A caller of the etcd API waits until this member applies its write, to read the result there.</summary>
    WriteView,

    /// <summary>A request is held until a failover has ended.</summary>
    Failover,

    /// <summary>A leader waits for its successor.</summary>
    Transfer,

    /// <summary>A configuration waits for its commit.</summary>
    Configuration,

    /// <summary>Committed entries wait for their share of a turn.</summary>
    ApplyShare,

    /// <summary>A command is applied in part.</summary>
    PartialCommand,

    /// <summary>A read waits for the read index, or for the state to reach it.</summary>
    ReadBarrier,

    /// <summary>A read waits for its first slice.</summary>
    ReadShare,

    /// <summary>A long read waits for a permit.</summary>
    ReadPermit,

    /// <summary>A read has paused between two slices.</summary>
    PausedRead,

    /// <summary>Any long work waits for its next slice: a read, a sort, a large reply or an etcd snapshot.</summary>
    LongReadShare,

    /// <summary>A reader keeps the history of its revision between two pages.</summary>
    PinnedHistory,

    /// <summary>A watch or a lock waits for a change.</summary>
    IdleWatch,

    /// <summary>A watch that was woken waits for its slice.</summary>
    WatchShare,

    /// <summary>A watch has sent or read only a part of a revision.</summary>
    PartialRevision,

    /// <summary>A Clerk's connection has not taken its replies, and further requests wait.</summary>
    CongestedConnection,

    /// <summary>A response of the etcd API waits for memory.</summary>
    ResponseQueue,

    /// <summary>A response of the etcd API holds memory until its client takes it.</summary>
    UntakenResponse,

    /// <summary>A call waits for the hash of a password.</summary>
    PasswordHash,

    /// <summary>Another thread runs a query or a snapshot of a class.</summary>
    ClassWorker,

    /// <summary>A query of a class waits for another result.</summary>
    ClassWaiter,

    /// <summary>Compacted history is freed in slices.</summary>
    HistoryCleanup,

    /// <summary>Values are moved to the disk in slices.</summary>
    Eviction,

    /// <summary>The files of deleted data are replaced.</summary>
    DiskReclaim,

    /// <summary>A snapshot is on its way to the disk.</summary>
    SnapshotSave,

    /// <summary>A leader sends a snapshot.</summary>
    SnapshotSend,

    /// <summary>A follower stores chunks of a snapshot.</summary>
    SnapshotReceive,

    /// <summary>A snapshot is replacing the state.</summary>
    SnapshotRestore,
}
