namespace RaftKv.Consensus;

/// <summary>
/// A member's role in a configuration. The last three roles exist only in a joint configuration (paper §6), between
/// C_old and C_new. Each member has exactly one role, so the two halves are always consistent.
/// </summary>
public enum MemberRole : byte
{
    /// <summary>Votes and counts in every majority.</summary>
    Voter = 1,

    /// <summary>Receives the log but does not vote (dissertation §4.2.1).</summary>
    Learner,

    /// <summary>Votes in C_new only.</summary>
    IncomingVoter,

    /// <summary>Votes in C_old only, and is not a member of C_new.</summary>
    OutgoingVoter,

    /// <summary>Votes in C_old only, and is a learner in C_new.</summary>
    DemotedVoter,
}

/// <summary>A member of the cluster.</summary>
/// <param name="Id">The member's id.</param>
/// <param name="Address">The address for peers and clients. The core does not interpret it.</param>
/// <param name="Role">The member's role.</param>
public readonly record struct Member(NodeId Id, string Address, MemberRole Role)
{
    /// <summary>The longest address, in bytes of UTF-8.</summary>
    public const int MaxAddressBytes = 255;

    /// <summary>A text about the member, which the core does not interpret; <see langword="null"/>: none.</summary>
    internal string? Note { get; init; }

    /// <summary>Whether the member votes in C_new, or in the only configuration.</summary>
    public bool VotesInNew => Role is MemberRole.Voter or MemberRole.IncomingVoter;

    /// <summary>Whether the member votes in C_old. Only useful in a joint configuration.</summary>
    public bool VotesInOld => Role is MemberRole.Voter or MemberRole.OutgoingVoter or MemberRole.DemotedVoter;

    /// <summary>Whether two members have the same id, address and role.</summary>
    public bool Equals(Member other) => (Id, Address, Role) == (other.Id, other.Address, other.Role);

    /// <inheritdoc/>
    public override int GetHashCode() => Id.Value;
}
