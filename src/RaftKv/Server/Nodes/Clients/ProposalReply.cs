using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>Turns proposals that were not applied into responses to clients.</summary>
internal static class ProposalReply
{
    /// <summary>The response to a proposal that was not applied.</summary>
    public static KvReply ToReply<TResult>(this in ProposalOutcome<TResult> outcome, Referral referral) =>
        outcome.Status switch
        {
            ProposalStatus.NotLeader => referral.To(outcome.Leader),
            ProposalStatus.Busy => new KvReply(
                KvStatus.Busy,
                outcome.Reason ?? "the leader has too many uncommitted commands, or is transferring leadership"),
            ProposalStatus.Refused => new KvReply(KvStatus.Rejected, outcome.Reason),
            ProposalStatus.NotApplied => new KvReply(
                KvStatus.NotApplied, "a new leader took over before the command was committed; it was not applied"),
            _ => new KvReply(
                KvStatus.Unknown, "the leader stepped down or stopped before the outcome was known"),
        };
}
