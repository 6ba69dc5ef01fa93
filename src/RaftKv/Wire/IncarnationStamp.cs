namespace RaftKv.Wire;

/// <summary>
/// The incarnation of a cluster, as the sender of a Raft message knows it. It takes the place of the frame's
/// correlation number.
/// </summary>
/// <param name="Bits">The id of the incarnation, with two flags in its lowest bits.</param>
internal readonly record struct IncarnationStamp(ulong Bits)
{
    private const ulong KeepsIncarnationFlag = 1;
    private const ulong BoundFlag = 2;
    private const ulong Flags = KeepsIncarnationFlag | BoundFlag;

    /// <summary>The id of the incarnation; 0 if the sender knows none.</summary>
    public ulong Incarnation => Bits & ~Flags;

    /// <summary>Whether the sender would remember an incarnation.</summary>
    public bool KeepsIncarnation => (Bits & KeepsIncarnationFlag) != 0;

    /// <summary>Whether the incarnation is committed. Otherwise it is only a proposal in the sender's log.</summary>
    public bool IsBound => (Bits & BoundFlag) != 0;

    /// <summary>The stamp of a node that belongs to an incarnation.</summary>
    public static IncarnationStamp Bound(ulong incarnation) => new(incarnation | Flags);

    /// <summary>The stamp of a node with this proposal in its log; 0: it has none.</summary>
    public static IncarnationStamp Proposed(ulong incarnation) => new(incarnation | KeepsIncarnationFlag);

    /// <summary>Makes the id of an incarnation from random bits. It is not 0, and leaves room for the flags.</summary>
    public static ulong IdFrom(ulong bits) => (bits & ~Flags) | (1UL << 63);
}
