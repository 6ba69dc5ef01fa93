using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>The outcome of a proposal.</summary>
/// <param name="Status">The outcome.</param>
/// <param name="Result">The state machine's result, for <see cref="ProposalStatus.Applied"/>.</param>
/// <param name="Leader">The leader if known, for <see cref="ProposalStatus.NotLeader"/>.</param>
/// <param name="Reason">Why there is no result, if the status does not say it, as text for the user.</param>
public readonly record struct ProposalOutcome<TResult>(
    ProposalStatus Status, TResult? Result, NodeId Leader, string? Reason = null);
