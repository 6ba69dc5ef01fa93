using System.ComponentModel;

namespace RaftKv.Consensus;

/// <summary>The kinds of log entries.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum EntryKind : byte
{
    /// <summary>A leader's first entry, so that entries of earlier terms can commit (paper §8).</summary>
    NoOp = 1,

    /// <summary>A command for the state machine.</summary>
    Command = 2,

    /// <summary>
    /// A <see cref="Consensus.Configuration"/>. It applies from here on, committed or not (paper §6).
    /// </summary>
    Configuration = 3,
}

/// <summary>One entry of the replicated log. Immutable: <paramref name="Data"/> is never written again.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LogEntry(LogIndex Index, Term Term, EntryKind Kind, ReadOnlyMemory<byte> Data);

/// <summary>The state that a server must keep across restarts, besides its log (paper figure 2).</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct HardState(Term Term, NodeId VotedFor);

/// <summary>
/// The id of a snapshot: index and term of the last entry that it includes. Snapshots with the same id are equal.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct SnapshotId(LogIndex Index, Term Term)
{
    /// <summary>The empty state, before any entry.</summary>
    public static SnapshotId None => default;

    /// <inheritdoc/>
    public override string ToString() => $"{Index}@{Term}";
}

/// <summary>The durable state at a start.</summary>
/// <param name="HardState">The durable term and vote.</param>
/// <param name="Snapshot">The newest snapshot. The state machine has already restored it.</param>
/// <param name="Entries">
/// The durable log in index order, without gaps. It may begin at or before <paramref name="Snapshot"/>, because
/// trailing entries are kept for slow followers. There is no gap after the snapshot.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RecoveredState(HardState HardState, SnapshotId Snapshot, IReadOnlyList<LogEntry> Entries)
{
    /// <summary>The state of a new node that waits to be added to a cluster.</summary>
    public static RecoveredState Fresh { get; } = new(default, SnapshotId.None, []);

    /// <summary>The configuration that applied at <see cref="Snapshot"/>.</summary>
    public Configuration Configuration { get; init; } = Configuration.Empty;

    /// <summary>The promises for read leases.</summary>
    internal StoredPromises Promises { get; init; }
}
