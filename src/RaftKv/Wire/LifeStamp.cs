namespace RaftKv.Wire;

/// <summary>
/// The life of a cluster, as the sender of a Raft message knows it. It takes the place of the frame's
/// correlation number, which releases before 0.3.0 set to 0 and ignore.
/// </summary>
/// <param name="Bits">The id of the life, with two flags in its lowest bits.</param>
internal readonly record struct LifeStamp(ulong Bits)
{
    private const ulong KeepsLifeFlag = 1;
    private const ulong BoundFlag = 2;
    private const ulong Flags = KeepsLifeFlag | BoundFlag;

    /// <summary>The id of the life; 0 if the sender knows none.</summary>
    public ulong Life => Bits & ~Flags;

    /// <summary>Whether the sender would remember a life.</summary>
    public bool KeepsLife => (Bits & KeepsLifeFlag) != 0;

    /// <summary>Whether the life is committed. Otherwise it is only a proposal in the sender's log.</summary>
    public bool IsBound => (Bits & BoundFlag) != 0;

    /// <summary>The stamp of a node that belongs to a life.</summary>
    public static LifeStamp Bound(ulong life) => new(life | Flags);

    /// <summary>The stamp of a node with this proposal in its log; 0: it has none.</summary>
    public static LifeStamp Proposed(ulong life) => new(life | KeepsLifeFlag);

    /// <summary>Makes the id of a life from random bits. It is not 0, and leaves room for the flags.</summary>
    public static ulong LifeFrom(ulong bits) => (bits & ~Flags) | (1UL << 63);
}
