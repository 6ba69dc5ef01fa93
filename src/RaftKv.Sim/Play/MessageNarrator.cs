using RaftKv.Consensus;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Play;

/// <summary>Says why a server sends a message. It listens as a rule of the network that lets everything pass.</summary>
internal sealed class MessageNarrator(SimCluster cluster, Narrator narrator)
{
    public RuleAction Listen(in Transmission transmission)
    {
        var bytes = transmission.Frames;
        var host = transmission.From;
        if (cluster.Machines.FirstOrDefault(machine => machine.Host.Index == host)?.Server is not { } sender)
            return RuleAction.Pass;
        var reader = new FrameReader(Frame.DefaultMaxBodyBytes);
        while (reader.TryRead(ref bytes, out var frame))
        {
            if (frame.Kind == FrameKind.PeerMessage && frame.Route.Group == GroupId.First
                && MessageCodec.TryRead(frame.Body, out var message, out _))
                Explain(sender.Replica.Raft, message);
        }

        return RuleAction.Pass;
    }

    private void Explain(Raft sender, in Message message)
    {
        var to = message.To;
        var term = message.Term;
        var (topic, text) = message.Kind switch
        {
            MessageKind.VoteReply when message.VoteReply.Granted =>
                (Topic.Vote, $"votes for {to}: it has voted for nobody else in term {term}, and the log of {to} is at "
                    + "least as up-to-date as its own."),
            MessageKind.VoteReply => (Topic.Vote, $"denies its vote to {to}: {WhyNoVote(sender, message)}."),
            MessageKind.PreVoteReply when !message.PreVoteReply.Granted =>
                (Topic.Vote, $"would not vote for {to}: {(sender.IsBlank ? "it is no member" : "it is ahead")}."),
            MessageKind.AppendReply when message.Number == Message.NoNumber =>
                (Topic.Vote, $"rejects AppendEntries from {to}: its own term, {term}, is higher."),
            MessageKind.AppendReply when !message.AppendReply.Accepted =>
                (Topic.Append, $"rejects AppendEntries from {to}: it has no entry that matches prevLogIndex and "
                    + "prevLogTerm."),
            MessageKind.InstallSnapshot =>
                (Topic.Snapshot, $"sends its snapshot to {to}: it has discarded the entries that {to} needs."),
            MessageKind.TimeoutNow => (Topic.Vote, $"hands over: it tells {to} to stand for election at once."),
            _ => (Topic.Vote, null),
        };
        if (text is not null)
            narrator.SayOnce(term, topic, $"{message.From} {text}");
    }

    private static string WhyNoVote(Raft voter, in Message reply) =>
        reply.Number == Message.NoNumber ? $"that election is over, and it is in term {reply.Term}"
        : voter.IsBlank ? "it is no member yet"
        : voter.VotedFor == voter.Id ? $"it has voted for itself in term {reply.Term}"
        : voter.VotedFor != NodeId.None ? $"it has voted for {voter.VotedFor} in term {reply.Term}"
        : "its own log is more up-to-date";
}
