using System.ComponentModel;

namespace RaftKv.Consensus;

/// <summary>The kinds of <see cref="Notice"/>. The driver turns them into log messages.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum NoticeKind : byte
{
    /// <summary>This leader steps down because no quorum has answered for <see cref="Notice.Value"/> ticks.</summary>
    QuorumLost = 1,

    /// <summary>This leader steps down because the peer has the higher term <see cref="Notice.Value"/>.</summary>
    HigherTerm,

    /// <summary>This leader steps down because it has transferred leadership to the peer.</summary>
    Transferred,

    /// <summary>This leader steps down because it is no longer a voter.</summary>
    NoVoter,

    /// <summary>
    /// This leader's oldest write is not durable after <see cref="Notice.Value"/> ticks, but other servers have stored
    /// it. The leader transfers leadership to the peer, or steps down if there is no peer.
    /// </summary>
    DiskHangs,

    /// <summary>
    /// This server needs a new leader because the peer was silent for <see cref="Notice.Value"/> ticks.
    /// </summary>
    LeaderSilent,

    /// <summary>This server starts an election because the peer, which leads, has told it to.</summary>
    ToldToStand,

    /// <summary>The driver has called the core <see cref="Notice.Value"/> ticks after its deadline.</summary>
    LoopLate,

    /// <summary>The follower has not answered this leader for <see cref="Notice.Value"/> ticks.</summary>
    FollowerSilent,

    /// <summary>The follower needs a snapshot because its log ends before the leader's first entry.</summary>
    FollowerNeedsSnapshot,

    /// <summary>The follower has lost data that it had acknowledged. The leader sends it no entries.</summary>
    FollowerLostData,

    /// <summary>The follower receives entries again.</summary>
    FollowerReplicates,

    /// <summary>
    /// This follower removes its entries from <see cref="Notice.Value"/> on, because the peer leads and has others.
    /// </summary>
    EntriesRemoved,

    /// <summary>Refused: the peer's term <see cref="Notice.Value"/> is implausibly high.</summary>
    TermTooFar,

    /// <summary>Refused: the terms and indexes are impossible.</summary>
    ImpossibleMessage,

    /// <summary>Refused: the peer claims to lead a term that another server leads.</summary>
    SecondLeader,

    /// <summary>Refused: the peer contradicts the entry that is committed at <see cref="Notice.Value"/>.</summary>
    ContradictsCommitted,

    /// <summary>Refused: the peer acknowledges index <see cref="Notice.Value"/>, which this leader never had.</summary>
    AcknowledgesUnknown,

    /// <summary>Refused: the peer's snapshot and the log differ in the members at <see cref="Notice.Value"/>.</summary>
    ContradictsMembers,

    /// <summary>This follower looks for a new leader at once, because the peer led and refuses connections.</summary>
    LeaderGone,

    /// <summary>
    /// This follower looks for a new leader, because the peer has committed nothing for <see cref="Notice.Value"/>
    /// ticks, and another voter does not hear it.
    /// </summary>
    LeaderStalled,

    /// <summary>This leader steps down because a majority cannot read one of its entries.</summary>
    EntryRefused,
}

/// <summary>An event that should be explained to operators. It contains data only; the core formats no text.</summary>
/// <param name="Kind">The kind of event.</param>
/// <param name="Peer">The other server; none if no other server is involved.</param>
/// <param name="Value">A time in ticks, a term or an index, depending on the kind.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct Notice(NoticeKind Kind, NodeId Peer, long Value)
{
    /// <summary>Whether the core has refused a message. The message changed nothing.</summary>
    public bool IsRefusal => Kind is >= NoticeKind.TermTooFar and <= NoticeKind.ContradictsMembers;
}
