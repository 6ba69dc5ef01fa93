using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Settings of a replica.</summary>
public sealed record ReplicaOptions
{
    private const long DefaultTrailingBytes = 16 * 1024 * 1024;

    // Null: the program has not set the option, so its default may follow the heap.
    private readonly long? _snapshotEveryBytes;
    private readonly long? _trailingBytes;
    private readonly long? _maxLogBytes;

    /// <summary>Settings of the consensus core.</summary>
    public required RaftOptions Raft { get; init; }

    /// <summary>Whether the node may start with an empty disk.</summary>
    public FirstStart FirstStart { get; init; } = FirstStart.Refused;

    /// <summary>
    /// A snapshot is taken when the index is a multiple of this, if <see cref="SnapshotLogPercent"/> allows it. Use the
    /// same value on all members. Then one member can continue to send a snapshot that another has begun to send.
    /// </summary>
    public int SnapshotEveryEntries { get; init; } = 10_000;

    /// <summary>
    /// A snapshot is also taken when the log since the last one uses this much memory, or has let the state grow by
    /// so much, if <see cref="SnapshotLogPercent"/> allows it.
    /// </summary>
    public long SnapshotEveryBytes
    {
        get => _snapshotEveryBytes ?? (64 * 1024 * 1024);
        init => _snapshotEveryBytes = value;
    }

    /// <summary>
    /// A snapshot is taken only when the log since the last one uses this percentage of the memory of the smallest
    /// state since then. A high value costs memory and a slower restart, which replays the log. A low value costs
    /// writes to the disk. Snapshots that contain only changes are taken 16 times as often.
    /// </summary>
    public int SnapshotLogPercent { get; init; } = 50;

    /// <summary>
    /// Entries that are kept in the log after a snapshot, so that a follower that lags a little needs no snapshot.
    /// </summary>
    public int TrailingEntries { get; init; } = 1_000;

    /// <summary>
    /// The most payload bytes in those entries. While a follower receives a snapshot, the leader keeps all entries
    /// after that snapshot: up to this size in memory, and further ones on its disk. Default: 16 MiB, or less if
    /// the default of <see cref="MaxLogBytes"/> is low.
    /// </summary>
    public long TrailingBytes
    {
        get => _trailingBytes ?? Math.Min(DefaultTrailingBytes, DefaultLimit?.TrailingBytes ?? long.MaxValue);
        init => _trailingBytes = value;
    }

    /// <summary>
    /// The most memory for the log. At half of it a snapshot is taken, whatever <see cref="SnapshotLogPercent"/> says.
    /// If the log is full before the snapshot is saved, commands wait or get <see cref="ProposalStatus.Busy"/>, and a
    /// follower accepts no entries. Otherwise clients that outrun the snapshots could use up the memory. By
    /// default, all logs of a process share 15 % of its heap. A simulated node has no limit.
    /// </summary>
    public long MaxLogBytes
    {
        get => _maxLogBytes ?? Limit?.LogBytes ?? long.MaxValue;
        init => _maxLogBytes = value;
    }

    /// <summary>
    /// Up to this entry, the replica stores and applies commands although its state machine's <c>WhyUnreadable</c>
    /// refuses them. That is right only if a limit has become stricter. By default, it stops before such a command.
    /// </summary>
    public long AcceptRefusedThroughEntry { get; init; }

    internal bool HasMaxLogBytes => _maxLogBytes is not null;

    /// <summary>The log's place in the budget of its process. Only the options of a running replica have one.</summary>
    internal LogLimit? Limit { get; init; }

    /// <summary>Throws if the stored data belongs to another kind of state machine. It runs first at a start.</summary>
    internal Func<Storage.Recovered, Task>? RequireOwnData { get; init; }

    /// <summary>The <see cref="Limit"/>, unless the program has set its own.</summary>
    internal LogLimit? DefaultLimit => HasMaxLogBytes ? null : Limit;

    /// <summary>The least <see cref="MaxLogBytes"/> with which the other explicit options take effect.</summary>
    internal long NeededLogBytes => long.CreateSaturating((2.0 * (_snapshotEveryBytes ?? 0)) + (_trailingBytes ?? 0));

    /// <summary>Checks the settings.</summary>
    /// <exception cref="ArgumentException">A setting is out of range; the message names it.</exception>
    public void Validate()
    {
        Raft.Validate();
        if (SnapshotEveryEntries <= 0 || SnapshotEveryBytes <= 0)
            throw new ArgumentException("SnapshotEveryEntries and SnapshotEveryBytes must be positive.");
        if (SnapshotLogPercent < 0)
            throw new ArgumentException($"SnapshotLogPercent ({SnapshotLogPercent}) must not be negative.");
        if (AcceptRefusedThroughEntry < 0)
            throw new ArgumentException(
                $"AcceptRefusedThroughEntry ({AcceptRefusedThroughEntry}) must not be negative.");
        if (MaxLogBytes <= 0)
            throw new ArgumentException($"MaxLogBytes ({MaxLogBytes}) must be positive.");
        if (TrailingEntries < 0 || TrailingBytes < 0)
            throw new ArgumentException(
                $"TrailingEntries ({TrailingEntries}) and TrailingBytes ({TrailingBytes}) must not be negative.");
    }
}
