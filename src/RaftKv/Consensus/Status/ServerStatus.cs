using System.ComponentModel;

namespace RaftKv.Consensus;

/// <summary>The status of a server, as it sees itself.</summary>
/// <param name="Id">The server.</param>
/// <param name="Role">Its role.</param>
/// <param name="Term">Its term.</param>
/// <param name="Leader">The leader that this server knows; <see cref="NodeId.None"/> if it knows none.</param>
/// <param name="Commit">The highest index that the server knows to be committed.</param>
/// <param name="Applied">The highest index that its state machine has applied.</param>
/// <param name="Configuration">The current configuration of the server; empty until it is added to a cluster.</param>
/// <param name="ConfigurationIndex">The log index of that configuration. It may not be committed yet.</param>
public sealed record ServerStatus(
    NodeId Id, Role Role, Term Term, NodeId Leader, LogIndex Commit, LogIndex Applied, Configuration Configuration,
    LogIndex ConfigurationIndex)
{
    /// <summary>The age of the oldest write to the log that is not durable.</summary>
    public TimeSpan DiskDelay { get; init; }

    /// <summary>The server's own condition.</summary>
    internal MemberCondition Condition { get; init; }

    /// <summary>Why the server is not current, for the operator.</summary>
    internal IReadOnlyList<string> ConditionRemarks { get; init; } = [];

    /// <summary>The disk of the data directory; <see langword="null"/> if its free space is unknown.</summary>
    internal DiskSpace? Disk { get; init; }

    /// <summary>The same for the log, if it has a disk of its own.</summary>
    internal DiskSpace? LogDisk { get; init; }

    /// <summary>The followers; empty if this server is not the leader.</summary>
    public IReadOnlyList<FollowerStatus> Followers { get; init; } = [];

    /// <summary>Servers that tried to connect recently but belong to another cluster.</summary>
    public IReadOnlyList<RefusedServer> Refused { get; init; } = [];

    /// <summary>The size of the store, as its quota counts it.</summary>
    public long StoreBytes { get; init; }

    /// <summary>The quota for that size. Beyond it, a leader refuses writes. 0: no quota.</summary>
    public long MaxStoreBytes { get; init; }

    /// <summary>The heap that the keys of this shard take; 0 without shards.</summary>
    internal long ShardMemoryBytes { get; init; }

    /// <summary>The limit of the node's heap; 0: none, or unknown. Only a controller reports it.</summary>
    internal long NodeMemoryBytes { get; init; }

    /// <summary>How many groups the node runs and leads. Both are 0 if it has only one.</summary>
    internal (int All, int Led) Groups { get; init; }

    /// <summary>See <see cref="RaftOptions.ElectionPriority"/>.</summary>
    internal int ElectionPriority { get; init; } = RaftOptions.HighestPriority;

    /// <summary>Whether a running replica has a user's own state machine. Only a store has sessions.</summary>
    internal bool HasOwnStateMachine => Connections is not null && MaxSessions == 0;

    /// <summary>Names what the server replicates; <see langword="null"/> if it does not tell.</summary>
    internal string? Content => HasOwnStateMachine || MaxSessions > 0 ? NameContent(HasOwnStateMachine) : null;

    /// <summary>Whether the server is still reading its data. Until then, the rest of the status is unknown.</summary>
    public bool IsStarting { get; init; }

    /// <summary>How much of its data a starting server has read.</summary>
    public long StartBytesRead { get; init; }

    /// <summary>The length of a starting server's data.</summary>
    public long StartBytes { get; init; }

    /// <summary>
    /// Hashes of the state after some entries. Replicas with different hashes after the same entry have different data,
    /// so at least one of them is wrong.
    /// </summary>
    public IReadOnlyList<StateHash> Hashes { get; init; } = [];

    /// <summary>The accepted connections; <see langword="null"/> if they are unknown.</summary>
    public ServerConnections? Connections { get; init; }

    /// <summary>The number of open client sessions.</summary>
    public int Sessions { get; init; }

    /// <summary>The most client sessions that this server allows as the leader.</summary>
    public int MaxSessions { get; init; }

    /// <summary>Faults that make the server's health check fail until an operator acts, each with its remedy.</summary>
    public IReadOnlyList<string> Faults { get; init; } = [];

    /// <summary>Faults that lie ahead, such as a certificate that expires soon.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>Whether a member's memory limits the store, so that a larger quota does not help.</summary>
    internal bool IsShortOfMemory { get; init; }

    /// <summary>Whether the server has withdrawn from its cluster, and has its state only in memory.</summary>
    internal bool HasLostFiles { get; init; }

    /// <summary>See <see cref="Raft.LastCopy"/>; none if the server does not say it.</summary>
    internal SnapshotId LastCopy { get; init; }

    /// <summary>The incarnation of the cluster to which the server is bound; 0 if it is unknown.</summary>
    internal ulong Incarnation { get; init; }

    /// <summary>The name of the hosted class; empty if the server has none with a version.</summary>
    internal string ClassName { get; init; } = "";

    /// <summary>The version of that class which is in force.</summary>
    internal int ClassVersion { get; init; }

    /// <summary>The release that the server runs, such as 0.14.0.</summary>
    public string Release { get; init; } = "";

    /// <summary>The words of <see cref="Content"/>.</summary>
    internal static string NameContent(bool isOwnStateMachine) =>
        isOwnStateMachine ? "a user's state machine" : "a key-value store";

    /// <summary>The status of a server that has no replica yet.</summary>
    internal static ServerStatus Blank(NodeId id) => new(
        id, Role.Follower, Term.Zero, NodeId.None, LogIndex.Zero, LogIndex.Zero, Configuration.Empty, LogIndex.Zero);
}

/// <summary>A hash of a replica's state.</summary>
/// <param name="Index">The last entry that the state contains.</param>
/// <param name="Hash">See <see cref="IStateMachine{TResult}.StateHash"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct StateHash(LogIndex Index, ulong Hash);
