using System.ComponentModel;

namespace RaftKv.Consensus;

/// <summary>The kinds of input to <c>Raft.Step</c>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum InputKind : byte
{
    /// <summary>Time has passed. A deadline may be due.</summary>
    TimePassed = 1,

    /// <summary>A message has arrived.</summary>
    Message,

    /// <summary>A client's command.</summary>
    Propose,

    /// <summary>An administrator's change of membership.</summary>
    ChangeMembership,

    /// <summary>An administrator's request to transfer leadership.</summary>
    Transfer,

    /// <summary>
    /// A client's read. The result is the index that the state machine must have applied to answer it.
    /// </summary>
    Read,

    /// <summary>Storage writes up to a token are durable.</summary>
    Persisted,

    /// <summary>The state machine has applied entries up to an index.</summary>
    Applied,

    /// <summary>A snapshot of this server's state machine is durable. The log can be compacted.</summary>
    SnapshotTaken,

    /// <summary>
    /// A piece of this server's snapshot was read, as requested by <see cref="Effects.SnapshotReads"/>.
    /// </summary>
    SnapshotRead,

    /// <summary>A received piece from <see cref="Effects.SnapshotChunks"/> was stored.</summary>
    SnapshotStored,

    /// <summary>
    /// The batch of inputs is complete. Step this once after each batch, to send what the batch has appended.
    /// </summary>
    BatchEnd,

    /// <summary>A server refuses connections, or this one has just started.</summary>
    Gone,

    /// <summary>The leader shall append an entry without a command.</summary>
    Mark,

    /// <summary>The leader shall send its commit index to the followers that lack it.</summary>
    AnnounceCommit,

    /// <summary>More of a long message between this node and a peer's has arrived.</summary>
    LinkBusy,

    /// <summary>The driver can read other entries from its disk from now on.</summary>
    Spilled,

    /// <summary>Spilled entries were read for a follower.</summary>
    SpillRead,

    /// <summary>A majority cannot read an entry of the leader.</summary>
    EntryRefused,
}

/// <summary>
/// One input to <c>Raft.Step</c>. Use the factory methods to create one. It is a struct to avoid allocations, and small
/// because it is copied often. So the kinds share the same fields.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct Input
{
    private static readonly Input _timePassed = new(InputKind.TimePassed);
    private static readonly Input _batchEnd = new(InputKind.BatchEnd);

    private readonly long _number;
    private readonly bool _flag;
    private readonly object? _rest;

    private Input(InputKind kind, long number = 0, bool flag = false, object? rest = null) =>
        (Kind, _number, _flag, _rest) = (kind, number, flag, rest);

    /// <summary>The kind of input.</summary>
    public InputKind Kind { get; }

    /// <summary>
    /// The message, for <see cref="InputKind.Message"/>. The original request, for the snapshot inputs.
    /// </summary>
    public Message Message { get; private init; }

    /// <summary>The command, for <see cref="InputKind.Propose"/>. The log owns it from now on.</summary>
    public ReadOnlyMemory<byte> Command { get; private init; }

    /// <summary>The new leader, for <see cref="InputKind.Transfer"/>; none: the leader chooses a voter.</summary>
    public NodeId Target { get; private init; }

    /// <summary>The changes, for <see cref="InputKind.ChangeMembership"/>. They are made together.</summary>
    public IReadOnlyList<MemberChange>? Changes => (_rest as ChangeRequest)?.Changes;

    /// <summary>The members without a connection, for <see cref="InputKind.ChangeMembership"/>.</summary>
    internal NodeId[] Disconnected => (_rest as ChangeRequest)?.Disconnected ?? [];

    /// <summary>
    /// Whether to make the change even if no majority of its voters responds, for
    /// <see cref="InputKind.ChangeMembership"/>.
    /// </summary>
    public bool Force => _flag;

    /// <summary>
    /// The caller's number of a proposal, a change of membership or a leadership transfer. The result repeats it.
    /// </summary>
    public long ProposalNumber => _number;

    /// <summary>The caller's number of a read. <see cref="ReadResult"/> repeats it.</summary>
    public long ReadNumber => _number;

    /// <summary>Whether a lease is enough to confirm the read, for <see cref="InputKind.Read"/>.</summary>
    public bool ByLease => _flag;

    /// <summary>The last durable token, for <see cref="InputKind.Persisted"/>.</summary>
    public long Token => _number;

    /// <summary>
    /// The last applied index, for <see cref="InputKind.Applied"/>. The last index to drop, for
    /// <see cref="InputKind.SnapshotTaken"/>.
    /// </summary>
    public LogIndex Index => new(_number);

    /// <summary>The snapshot, for <see cref="InputKind.SnapshotTaken"/>.</summary>
    public SnapshotId Snapshot => _rest is SnapshotId snapshot ? snapshot : default;

    /// <summary>The request, for <see cref="InputKind.SnapshotRead"/>.</summary>
    public SnapshotRead SnapshotPiece => _rest is PieceRead read ? read.Request : default;

    /// <summary>
    /// The piece to send, for <see cref="InputKind.SnapshotRead"/>. The core adds sender and receiver.
    /// </summary>
    public InstallSnapshot Chunk => _rest is PieceRead read ? read.Chunk : default;

    /// <summary>The most bytes in flight, for a read of a snapshot or a spill. One message always may be.</summary>
    internal long WindowBytes => _number;

    /// <summary>The offset of the next missing byte, for <see cref="InputKind.SnapshotStored"/>.</summary>
    public long NextOffset => _number;

    /// <summary>
    /// Whether the whole snapshot is verified and durable, for <see cref="InputKind.SnapshotStored"/>.
    /// </summary>
    public bool Complete => _flag;

    /// <summary>The range, for <see cref="Spilled"/>.</summary>
    internal SpilledRange? Range => _rest as SpilledRange;

    /// <summary>The entries, for <see cref="SpillRead"/>.</summary>
    internal ReadOnlyMemory<LogEntry> Entries => _rest is ReadOnlyMemory<LogEntry> entries ? entries : default;

    /// <summary>The term, for <see cref="LinkBusy"/> and <see cref="EntryRefused"/>.</summary>
    internal Term Term => new(_number);

    /// <summary>Time has passed.</summary>
    public static ref readonly Input TimePassed => ref _timePassed;

    /// <summary>The batch of inputs is complete.</summary>
    public static ref readonly Input BatchEnd => ref _batchEnd;

    /// <summary>A message has arrived.</summary>
    public static Input Received(in Message message) => new(InputKind.Message) { Message = message };

    /// <summary>A client's command.</summary>
    public static Input Propose(long proposalNumber, ReadOnlyMemory<byte> command) =>
        new(InputKind.Propose, proposalNumber) { Command = command };

    /// <summary>A change of membership. Its result is like that of a proposal.</summary>
    public static Input ChangeMembership(
        long proposalNumber, IReadOnlyList<MemberChange> changes, bool force = false) =>
        ChangeMembership(proposalNumber, changes, force, disconnected: []);

    /// <summary>A change of membership, for which members without a connection do not count as alive.</summary>
    internal static Input ChangeMembership(
        long proposalNumber, IReadOnlyList<MemberChange> changes, bool force, NodeId[] disconnected) =>
        new(InputKind.ChangeMembership, proposalNumber, force, new ChangeRequest(changes, disconnected));

    /// <summary>A leadership transfer. The result repeats the number.</summary>
    public static Input Transfer(long proposalNumber, NodeId target) =>
        new(InputKind.Transfer, proposalNumber) { Target = target };

    /// <summary>The leader shall send its commit index to the followers that lack it.</summary>
    internal static Input AnnounceCommit() => new(InputKind.AnnounceCommit);

    /// <summary>A server refuses connections. Without a server: this one has just started.</summary>
    internal static Input Gone(NodeId server) => new(InputKind.Gone) { Target = server };

    /// <summary>More of a long message between this node and a peer's has arrived, in either direction.</summary>
    /// <param name="peer">The peer.</param>
    /// <param name="term">Its term, if it goes from this group's leader to a follower; otherwise zero.</param>
    internal static Input LinkBusy(NodeId peer, Term term) =>
        new(InputKind.LinkBusy, term.Value) { Target = peer };

    /// <summary>A majority cannot read an entry that the leader of this term has sent.</summary>
    internal static Input EntryRefused(Term term) => new(InputKind.EntryRefused, term.Value);

    /// <summary>Lets a leader append an <see cref="EntryKind.NoOp"/> with data. There is no result.</summary>
    internal static Input Mark(ReadOnlyMemory<byte> data) => new(InputKind.Mark) { Command = data };

    /// <summary>A linearizable read.</summary>
    public static Input Read(long readNumber, bool byLease) => new(InputKind.Read, readNumber, byLease);

    /// <summary>All storage writes up to <paramref name="token"/> are durable.</summary>
    public static Input Persisted(long token) => new(InputKind.Persisted, token);

    /// <summary>The state machine has applied all entries up to <paramref name="index"/>.</summary>
    public static Input Applied(LogIndex index) => new(InputKind.Applied, index.Value);

    /// <summary>
    /// A snapshot is durable. Entries up to <paramref name="compactThrough"/>, at most the snapshot's index, can be
    /// dropped.
    /// </summary>
    public static Input SnapshotTaken(SnapshotId snapshot, LogIndex compactThrough) =>
        new(InputKind.SnapshotTaken, compactThrough.Value, rest: snapshot);

    /// <summary>A piece of this server's snapshot was read for <paramref name="read"/>.</summary>
    public static Input SnapshotRead(in SnapshotRead read, in InstallSnapshot chunk) =>
        SnapshotReadInWindow(read, chunk, windowBytes: 0);

    /// <summary>The same, for a follower that takes further chunks while it stores one.</summary>
    internal static Input SnapshotReadInWindow(in SnapshotRead read, in InstallSnapshot chunk, long windowBytes) =>
        new(InputKind.SnapshotRead, windowBytes, rest: new PieceRead(read, chunk));

    /// <summary>The piece in <paramref name="message"/> was stored, or was not the expected one.</summary>
    public static Input SnapshotStored(in Message message, long nextOffset, bool complete) =>
        new(InputKind.SnapshotStored, nextOffset, complete) { Message = message };

    /// <summary>The driver can read these entries from its disk from now on; <see langword="null"/>: none.</summary>
    internal static Input Spilled(SpilledRange? range) => new(InputKind.Spilled, rest: range);

    /// <summary>Spilled entries were read for a follower. There are none if they were deleted first.</summary>
    internal static Input SpillRead(NodeId to, ReadOnlyMemory<LogEntry> entries, long windowBytes) =>
        new(InputKind.SpillRead, windowBytes, rest: entries) { Target = to };

    private sealed record ChangeRequest(IReadOnlyList<MemberChange> Changes, NodeId[] Disconnected);

    private sealed record PieceRead(SnapshotRead Request, InstallSnapshot Chunk);
}
