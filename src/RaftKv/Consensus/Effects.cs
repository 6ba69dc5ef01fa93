using System.ComponentModel;

namespace RaftKv.Consensus;

/// <summary>The kinds of storage write.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum StorageWriteKind : byte
{
    /// <summary>Saves term and vote.</summary>
    HardState = 1,

    /// <summary>Appends entries. They replace all entries from the first one's index on.</summary>
    Append,

    /// <summary>
    /// Restarts the log after a received snapshot, which replaces all entries. Without a snapshot, it deletes the
    /// group.
    /// </summary>
    Reset,

    /// <summary>
    /// Records a snapshot. The entries up to <see cref="StorageWrite.CompactThrough"/> can be deleted.
    /// </summary>
    Compact,
}

/// <summary>
/// One write to the log's storage. Tokens increase by one. Writes become durable in this order, and
/// <see cref="Input.Persisted"/> reports the progress.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct StorageWrite(long Token, StorageWriteKind Kind)
{
    /// <summary>The state to save, for <see cref="StorageWriteKind.HardState"/>.</summary>
    public HardState HardState { get; init; }

    /// <summary>The entries in index order, at least one, for <see cref="StorageWriteKind.Append"/>.</summary>
    public ReadOnlyMemory<LogEntry> Entries { get; init; }

    /// <summary>
    /// The durable snapshot, for <see cref="StorageWriteKind.Reset"/> and <see cref="StorageWriteKind.Compact"/>.
    /// </summary>
    public SnapshotId Snapshot { get; init; }

    /// <summary>The last index that is no longer needed, for <see cref="StorageWriteKind.Compact"/>.</summary>
    public LogIndex CompactThrough { get; init; }
}

/// <summary>A message to send when all storage writes up to <paramref name="After"/> are durable; 0: at once.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct OutboundMessage(in Message Message, long After);

/// <summary>
/// The outcome of a proposal. The core decides at once whether it appends the entry. The later outcomes come from the
/// replica, which applies it.
/// </summary>
public enum ProposalStatus : byte
{
    /// <summary>
    /// The entry was appended at (index, term). It is applied if and only if an entry with this index and term is
    /// applied.
    /// </summary>
    Appended = 1,

    /// <summary>This server is not the leader. Nothing was appended.</summary>
    NotLeader,

    /// <summary>
    /// There are too many uncommitted entries, or a change of membership must wait. Nothing was appended.
    /// </summary>
    Busy,

    /// <summary>
    /// The change of membership is impossible, or the leader cannot read a submitted command. Nothing was appended.
    /// </summary>
    Refused,

    /// <summary>The entry was committed and applied.</summary>
    Applied,

    /// <summary>Another leader's entry has replaced this one. It will never be applied.</summary>
    NotApplied,

    /// <summary>
    /// The outcome is unknown, because the replica has lost leadership or stopped, or a snapshot has replaced the
    /// entry. It may still be applied.
    /// </summary>
    Unknown,
}

/// <summary>The result of <see cref="Input.Propose"/>. Results have the order of the proposals.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ProposalResult(long ProposalNumber, ProposalStatus Status, LogIndex Index, Term Term)
{
    /// <summary>Why a change of membership was not appended, as text for the user.</summary>
    public string? Reason { get; init; }
}

/// <summary>The outcome of a leadership transfer.</summary>
public enum TransferStatus : byte
{
    /// <summary>The transfer has begun. This is not a final outcome.</summary>
    Begun = 1,

    /// <summary>The successor leads already, or this server is no longer the leader.</summary>
    Done,

    /// <summary>The successor did not take over in time. This server still leads.</summary>
    TimedOut,

    /// <summary>This server is not the leader.</summary>
    NotLeader,

    /// <summary>The successor is not a voter, or there is no other voter.</summary>
    NoVoter,

    /// <summary>Another transfer is in progress.</summary>
    Busy,
}

/// <summary>The result of <see cref="Input.Transfer"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct TransferResult(long ProposalNumber, TransferStatus Status);

/// <summary>The outcome of a read.</summary>
public enum ReadStatus : byte
{
    /// <summary>A state machine that has applied <see cref="ReadResult.Index"/> can answer the read.</summary>
    Ready = 1,

    /// <summary>No leader is known, or the leader has changed. Retry.</summary>
    NoLeader,

    /// <summary>Too many reads are waiting.</summary>
    Busy,
}

/// <summary>The result of <see cref="Input.Read"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ReadResult(long ReadNumber, ReadStatus Status, LogIndex Index)
{
    /// <summary>True if this server is the leader and answered by its lease, without a heartbeat round.</summary>
    public bool ByLease { get; init; }
}

/// <summary>The leader's request for a piece of its newest snapshot, to send to a follower.</summary>
/// <param name="To">The follower.</param>
/// <param name="Number">Identifies the request; see <see cref="Message.Number"/>.</param>
/// <param name="Term">The leader's term at the time of the request.</param>
/// <param name="Snapshot">The snapshot to read. If it is gone, read the newest one from offset 0.</param>
/// <param name="Offset">The offset of the piece in bytes.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct SnapshotRead(NodeId To, long Number, Term Term, SnapshotId Snapshot, long Offset);

/// <summary>
/// The effects of one or more steps. The driver carries them out and then calls <see cref="Clear"/>. The lists are
/// reused. Entries in writes and messages are slices of the log and valid until then; copy them to keep them longer.
/// Storage writes must keep their order. A message must wait for its token. A restore comes before the committed
/// entries after it.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Effects
{
    /// <summary>The writes to make durable, in order.</summary>
    public List<StorageWrite> Writes { get; } = [];

    /// <summary>The messages to send.</summary>
    public List<OutboundMessage> Messages { get; } = [];

    /// <summary>The results of proposals.</summary>
    public List<ProposalResult> Proposals { get; } = [];

    /// <summary>The results of leadership transfers.</summary>
    public List<TransferResult> Transfers { get; } = [];

    /// <summary>The results of reads.</summary>
    public List<ReadResult> Reads { get; } = [];

    /// <summary>Pieces of this server's snapshot to read. Answer each with <see cref="Input.SnapshotRead"/>.</summary>
    public List<SnapshotRead> SnapshotReads { get; } = [];

    /// <summary>
    /// Received <see cref="InstallSnapshot"/> messages with pieces to store. Answer each with
    /// <see cref="Input.SnapshotStored"/>.
    /// </summary>
    public List<Message> SnapshotChunks { get; } = [];

    /// <summary>The spilled entries to read. Answer each with <see cref="Input.SpillRead"/>.</summary>
    internal List<(NodeId To, LogIndex From)> SpillReads { get; } = [];

    /// <summary>Events to log.</summary>
    public List<Notice> Notices { get; } = [];

    /// <summary>
    /// A received and durable snapshot that must replace the state machine's content; <see langword="null"/> if there
    /// is none.
    /// </summary>
    public SnapshotId? Restore { get; set; }

    /// <summary>Whether there are no effects.</summary>
    public bool IsEmpty =>
        Writes.Count == 0 && Messages.Count == 0 && Proposals.Count == 0 && Reads.Count == 0
        && Transfers.Count == 0 && SnapshotReads.Count == 0 && SnapshotChunks.Count == 0 && Notices.Count == 0
        && SpillReads.Count == 0 && Restore is null;

    /// <summary>Removes all effects and keeps the lists' memory.</summary>
    public void Clear()
    {
        Writes.Clear();
        Messages.Clear();
        Proposals.Clear();
        Reads.Clear();
        Transfers.Clear();
        SnapshotReads.Clear();
        SnapshotChunks.Clear();
        SpillReads.Clear();
        Notices.Clear();
        Restore = null;
    }
}
