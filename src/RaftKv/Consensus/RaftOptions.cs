using System.ComponentModel;

namespace RaftKv.Consensus;

/// <summary>Returns a uniform integer from 0 to <paramref name="exclusiveMax"/> - 1.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public delegate int RandomBelow(int exclusiveMax);

/// <summary>Settings of the consensus core.</summary>
public sealed record RaftOptions
{
    private readonly long? _maxUncommittedBytes;

    /// <summary>This server's id.</summary>
    public required NodeId Id { get; init; }

    /// <summary>
    /// The shortest election timeout T. Each timeout is random in [T, 2T) (paper §5.2, §9.3). At most a day.
    /// </summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(300);

    /// <summary>The time between heartbeats. It must be well below <see cref="ElectionTimeout"/>.</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(75);

    /// <summary>The highest priority, and the default.</summary>
    public const int HighestPriority = 10;

    /// <summary>
    /// A priority from 0 to <see cref="HighestPriority"/>. For each step below the highest, this server waits one more
    /// <see cref="ElectionTimeout"/> before it starts an election. So it becomes the leader only if servers with a
    /// higher priority are down, cut off or behind, or have failed in two elections. It does not step down when such a
    /// server returns; use a leadership transfer for that.
    /// </summary>
    public int ElectionPriority { get; init; } = HighestPriority;

    /// <summary>
    /// Whether this server asks for pre-votes before it raises the term (dissertation §9.6). So a server that was cut
    /// off does not depose a working leader when it returns. Every server answers pre-votes, even if its own setting is
    /// off, and a learner that has to stand always asks for them.
    /// </summary>
    public bool PreVote { get; init; } = true;

    /// <summary>
    /// Whether a leader steps down after <see cref="ElectionTimeout"/> without a quorum, and whether this server
    /// refuses to vote if it has heard from a leader within that time (dissertation §6.2, §4.2.3).
    /// </summary>
    public bool CheckQuorum { get; init; } = true;

    /// <summary>
    /// Whether this server, as the leader, may confirm reads by its lease, and whether it promises its leader to elect
    /// nobody else meanwhile. A lease needs the promises of a majority, so set it on all voters. Only a replica stores
    /// them: if your own program drives the core, each read takes a round. It needs <see cref="CheckQuorum"/>.
    /// </summary>
    public bool LeaseReads { get; init; }

    /// <summary>
    /// How much too fast or too slow the monotonic clock of any server may run, as a fraction from 0 to below 1. Leases
    /// are shortened accordingly.
    /// </summary>
    public double ClockDriftBound { get; init; } = 0.05;

    /// <summary>The most reads that may wait. Further reads get <see cref="ReadStatus.Busy"/>.</summary>
    public int MaxWaitingReads { get; init; } = 100_000;

    /// <summary>The most payload bytes in one AppendEntries. A larger entry is sent alone.</summary>
    public int MaxAppendBytes { get; init; } = 512 * 1024;

    /// <summary>The most unacknowledged AppendEntries with entries, or snapshot chunks, for one follower.</summary>
    public int MaxInflightAppends { get; init; } = 64;

    /// <summary>
    /// The most unacknowledged payload bytes for one follower. Beyond it, the leader sends no further entries.
    /// </summary>
    public long MaxInflightBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>
    /// The most snapshot bytes that a leader sends per second, to all followers together; 0: no limit.
    /// </summary>
    public long SnapshotBytesPerSecond { get; init; }

    /// <summary>
    /// The most payload bytes of entries that are not yet both committed and durable here. Beyond it, the leader
    /// answers <see cref="ProposalStatus.Busy"/>. Default: 64 MiB, but at most a quarter of the memory for logs.
    /// </summary>
    public long MaxUncommittedBytes
    {
        get => _maxUncommittedBytes ?? (64 * 1024 * 1024);
        init => _maxUncommittedBytes = value;
    }

    /// <summary>Whether the program has set <see cref="MaxUncommittedBytes"/>.</summary>
    internal bool HasMaxUncommittedBytes => _maxUncommittedBytes is not null;

    /// <summary>
    /// How long a member waits when it asks another one, including the time to connect. A cluster on a slow network has
    /// a long election timeout.
    /// </summary>
    internal TimeSpan MemberCallTimeout => TimeSpan.FromSeconds(1) + (2 * ElectionTimeout);

    /// <summary>How long a caller of a user's state machine waits by default. Several elections fit into it.</summary>
    internal TimeSpan CallTimeout => TimeSpan.FromSeconds(10) + (10 * ElectionTimeout);

    /// <summary>The longest fault that clients must not notice, however short the election timeout is.</summary>
    internal TimeSpan Hiccup { get; init; } = TimeSpan.FromSeconds(2);

    internal Sizes Sizes { get; init; } = Sizes.Default;

    /// <summary>Checks the settings.</summary>
    /// <exception cref="ArgumentException">A setting is out of range; the message names it.</exception>
    public void Validate()
    {
        if (Id.Value <= 0)
            throw new ArgumentException($"Id must be positive, but is {Id.Value}.");
        if (HeartbeatInterval <= TimeSpan.Zero || ElectionTimeout < HeartbeatInterval * 2)
            throw new ArgumentException(
                $"ElectionTimeout ({ElectionTimeout}) must be at least twice HeartbeatInterval ({HeartbeatInterval}).");
        if (ElectionTimeout > TimeSpan.FromDays(1))
            throw new ArgumentException($"ElectionTimeout must be at most a day, but is {ElectionTimeout}.");
        if (ElectionPriority is < 0 or > HighestPriority)
            throw new ArgumentException(
                $"ElectionPriority must be from 0 to {HighestPriority}, but is {ElectionPriority}.");
        if (LeaseReads && !CheckQuorum)
            throw new ArgumentException("LeaseReads needs CheckQuorum.");
        if (ClockDriftBound is not (>= 0 and < 1))
            throw new ArgumentException($"ClockDriftBound must be at least 0 and below 1, but is {ClockDriftBound}.");
        if (MaxWaitingReads <= 0)
            throw new ArgumentException($"MaxWaitingReads must be positive, but is {MaxWaitingReads}.");
        if (MaxAppendBytes <= 0 || MaxInflightAppends <= 0 || MaxInflightBytes <= 0 || MaxUncommittedBytes <= 0)
            throw new ArgumentException(
                "MaxAppendBytes, MaxInflightAppends, MaxInflightBytes and MaxUncommittedBytes must be positive.");
        if (SnapshotBytesPerSecond < 0)
            throw new ArgumentException($"SnapshotBytesPerSecond ({SnapshotBytesPerSecond}) must not be negative.");
    }
}
