using System.ComponentModel;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>The outcome of a proposal. Each value means the <see cref="ProposalStatus"/> of the same name.</summary>
[Obsolete("Use ProposalStatus."), EditorBrowsable(EditorBrowsableState.Never)]
public enum ProposalEnd : byte
{
    /// <inheritdoc cref="ProposalStatus.Applied"/>
    Applied = 1,

    /// <inheritdoc cref="ProposalStatus.NotLeader"/>
    NotLeader,

    /// <inheritdoc cref="ProposalStatus.Busy"/>
    Busy,

    /// <inheritdoc cref="ProposalStatus.Refused"/>
    Refused,

    /// <inheritdoc cref="ProposalStatus.NotApplied"/>
    NotApplied,

    /// <inheritdoc cref="ProposalStatus.Unknown"/>
    Unknown,
}

public readonly partial record struct ProposalOutcome<TResult>
{
    /// <summary>Creates an outcome from a <see cref="ProposalEnd"/>.</summary>
    [Obsolete("Pass a ProposalStatus."), EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public ProposalOutcome(ProposalEnd End, TResult? Result, NodeId Leader, string? Reason = null)
        : this(default(ProposalStatus), Result, Leader, Reason) => this.End = End;

    /// <summary>The <see cref="Status"/> as a <see cref="ProposalEnd"/>.</summary>
    [Obsolete("Use Status."), EditorBrowsable(EditorBrowsableState.Never)]
    public ProposalEnd End
    {
        // The other values have the same numbers in both types.
        get => Status switch
        {
            ProposalStatus.Applied => ProposalEnd.Applied,
            ProposalStatus.NotApplied => ProposalEnd.NotApplied,
            ProposalStatus.Appended or ProposalStatus.Unknown => ProposalEnd.Unknown,
            _ => (ProposalEnd)Status,
        };
        init => Status = value switch
        {
            ProposalEnd.Applied => ProposalStatus.Applied,
            ProposalEnd.NotApplied => ProposalStatus.NotApplied,
            ProposalEnd.Unknown => ProposalStatus.Unknown,
            _ => (ProposalStatus)value,
        };
    }

    /// <summary>Keeps the obsolete property out of the text.</summary>
    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append(
            CultureInfo.CurrentCulture, $"Status = {Status}, Result = {Result}, Leader = {Leader}, Reason = {Reason}");
        return true;
    }
}
