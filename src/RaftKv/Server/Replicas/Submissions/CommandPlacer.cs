using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>The leader's part of <see cref="Submissions{TResult}"/>: it appends and places commands.</summary>
internal sealed class CommandPlacer<TResult>(
    Replica<TResult> replica, Raft raft, IReplicaMachine<TResult> machine, ReplicaPeers peers)
{
    // The offers that the core has yet to decide, by the numbers of their proposals.
    private readonly Dictionary<long, (NodeId From, ForwardedCommand Offer)> _undecided = [];

    /// <summary>Handles the offer of another server. Its build may accept commands that this one cannot read.</summary>
    public void Receive(NodeId from, ForwardedCommand offer)
    {
        if (raft.Configuration.Find(from) is null || !Leads(offer.Term))
            Answer(from, offer, ProposalStatus.NotLeader);
        else if (WhyRefused(offer.Command) is { } problem)
            Answer(from, offer, ProposalStatus.Refused, $"the leader refuses it: {CommandMessage.AsOneLine(problem)}");
        else
            Append(from, offer);
    }

    /// <summary>Gives the core a command that this replica has checked.</summary>
    public void Append(NodeId from, ForwardedCommand offer)
    {
        if (replica.Overload is { } busy)
        {
            Answer(from, offer, ProposalStatus.Busy, busy.Reason);
            return;
        }

        var number = replica.Proposals.NextNumber();
        _undecided.Add(number, (from, offer));
        replica.EnqueueProposal(number, offer.Command);
    }

    /// <summary>Answers an offer, if the decision belongs to one.</summary>
    public void Decide(in ProposalResult decision)
    {
        if (_undecided.Count == 0 || !_undecided.Remove(decision.ProposalNumber, out var waiting))
            return;
        var (from, offer) = waiting;
        // A paced command can outlast a term. Then its sender cannot match the place, and learns no outcome.
        if (decision.Status == ProposalStatus.Appended && decision.Term != offer.Term)
            return;
        if (decision.Status == ProposalStatus.Appended)
            Answer(from, offer, ProposalStatus.Appended, index: decision.Index);
        else if (decision.Status == ProposalStatus.Busy && raft.Role == Role.Leader && raft.Successor == NodeId.None)
            Answer(from, offer, ProposalStatus.Busy, "the leader has too many uncommitted commands");
        else
            Answer(from, offer, ProposalStatus.NotLeader);
    }

    private string? WhyRefused(ReadOnlyMemory<byte> command) =>
        replica.WhyTooLong(command) ?? ForeignCommand.WhyUnreadable(machine, command);

    private bool Leads(Term term) => raft.Role == Role.Leader && raft.Term == term;

    private void Answer(
        NodeId to, ForwardedCommand offer, ProposalStatus status, string? reason = null, LogIndex index = default)
    {
        var placement = new CommandPlacement(offer.Term, offer.Number, status, index, reason);
        if (to == raft.Id)
            replica.UserCommands!.Submissions.Place(to, placement);
        else
            peers.SendAboutCommand(to, placement);
    }
}
