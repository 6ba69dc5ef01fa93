namespace RaftKv.Diagnostics;

/// <summary>
/// The moments at which a fault is most likely to reveal a bug. Schedule files store these names, so keep them.
/// </summary>
[Flags]
internal enum Moment : long
{
    None = 0,

    /// <summary>A server asks for votes.</summary>
    ElectionBegins = 1L << 0,

    /// <summary>A server begins to lead.</summary>
    Elected = 1L << 1,

    /// <summary>A leader is asked to hand over.</summary>
    TransferBegins = 1L << 2,

    /// <summary>A server is told to take over.</summary>
    TransferArrives = 1L << 3,

    /// <summary>A leader is asked to change the members.</summary>
    MembersChange = 1L << 4,

    /// <summary>A server begins to use another configuration.</summary>
    MembersChanged = 1L << 5,

    /// <summary>A follower removes entries that its leader does not have.</summary>
    EntriesRemoved = 1L << 6,

    /// <summary>A server begins a snapshot.</summary>
    SnapshotCut = 1L << 7,

    /// <summary>A snapshot is durable, and the log is about to be compacted.</summary>
    SnapshotSaved = 1L << 8,

    /// <summary>A leader begins to send a snapshot.</summary>
    SnapshotNeeded = 1L << 9,

    /// <summary>A follower has stored a chunk of a snapshot.</summary>
    SnapshotChunkStored = 1L << 10,

    /// <summary>A follower begins to replace its state with a snapshot.</summary>
    SnapshotRestores = 1L << 11,

    /// <summary>The log continues in a new file.</summary>
    SegmentRolls = 1L << 12,

    /// <summary>An old file of the log is deleted, and the directory is not flushed yet.</summary>
    SegmentDeleted = 1L << 13,

    /// <summary>A starting server cuts the tail of its log.</summary>
    TailCut = 1L << 14,

    /// <summary>A watch or a lock begins to wait for a change.</summary>
    CallWaits = 1L << 15,

    /// <summary>A retry arrives while its first attempt is in progress.</summary>
    RetryWaits = 1L << 16,

    /// <summary>A leader proposes to end leases.</summary>
    LeasesExpire = 1L << 17,

    /// <summary>A leader proposes to forget history.</summary>
    HistoryCompacts = 1L << 18,

    /// <summary>A server reads a chunk for a backup or a repair.</summary>
    SnapshotReadByClient = 1L << 19,

    /// <summary>A node with damaged data asks the others for a snapshot.</summary>
    RepairAsks = 1L << 20,

    /// <summary>That node replaces its log.</summary>
    RepairReplaces = 1L << 21,

    /// <summary>The leader of a shard changes its members.</summary>
    ShardMoves = 1L << 22,

    /// <summary>A node starts a replica of a shard that is new to it.</summary>
    ShardArrives = 1L << 23,

    /// <summary>A node deletes its replica of a shard.</summary>
    ShardLeaves = 1L << 24,

    /// <summary>A follower finds that the process of its leader has ended.</summary>
    LeaderGone = 1L << 40,

    /// <summary>A write begins to wait before the leader's log.</summary>
    WriteWaits = 1L << 50,

    /// <summary>A leader drops such a write, because its caller has gone.</summary>
    WriteDropped = 1L << 51,

    /// <summary>A request begins to wait in its client, because the open connection has enough to send.</summary>
    RequestWaits = 1L << 52,

    /// <summary>A client drops such a request as not sent.</summary>
    RequestDropped = 1L << 53,

    /// <summary>Such a write gets the referral that an earlier one has got.</summary>
    RequestRedirected = 1L << 54,

    /// <summary>A request passes the others on a second connection.</summary>
    RequestPasses = 1L << 55,
}

/// <summary>Tells the simulator about moments, so that it can aim faults at them. Elsewhere, nobody listens.</summary>
internal static class Moments
{
    /// <summary>The listener of this thread. A simulated world runs on one thread.</summary>
    [field: ThreadStatic]
    public static Action<Moment>? Listener { get; set; }

    /// <summary>Names the present moment.</summary>
    public static void Reach(Moment moment) => Listener?.Invoke(moment);
}
