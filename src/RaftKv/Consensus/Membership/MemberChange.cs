using System.ComponentModel;

namespace RaftKv.Consensus;

/// <summary>The kinds of changes.</summary>
public enum MemberChangeKind : byte
{
    /// <summary>Adds a new server, which begins to receive the log. Every server starts as a learner.</summary>
    AddLearner = 1,

    /// <summary>Makes a learner a voter. It must have caught up.</summary>
    Promote,

    /// <summary>Makes a voter a learner.</summary>
    Demote,

    /// <summary>Removes a member.</summary>
    Remove,

    /// <summary>Changes the address of a member.</summary>
    Move,

    /// <summary>Changes only what the cluster has noted about a member. Programs cannot use it.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    Annotate,
}

/// <summary>The change of one member.</summary>
/// <param name="Kind">The kind of change.</param>
/// <param name="Id">The member.</param>
/// <param name="Address">
/// The new address, for <see cref="MemberChangeKind.AddLearner"/> and <see cref="MemberChangeKind.Move"/>.
/// </param>
public readonly record struct MemberChange(MemberChangeKind Kind, NodeId Id, string Address = "")
{
    /// <summary>The member's new <see cref="Member.Note"/>; <see langword="null"/>: it stays.</summary>
    internal string? Note { get; init; }
}
