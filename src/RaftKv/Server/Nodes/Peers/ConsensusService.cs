using RaftKv.Consensus;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>Handles a message for a replica of this node.</summary>
/// <returns>Why the connection must be closed; <see langword="null"/> if it stays open.</returns>
internal delegate string? ReceiveFromPeer(GroupId group, in Message message, Hello sender, IncarnationStamp stamp);

/// <summary>Receives the messages between the replicas of all groups.</summary>
/// <param name="self">This node.</param>
/// <param name="receive">Handles a message.</param>
/// <param name="nodeOf">Returns the node of a replica.</param>
internal sealed class ConsensusService(NodeId self, ReceiveFromPeer receive, Func<NodeId, NodeId> nodeOf) : IRpcService
{
    /// <summary>Gets the limit of each sender's heap.</summary>
    public NodeColumns? Nodes { get; init; }

    /// <summary>Counts the bytes of the messages.</summary>
    public PeerLinks? Links { get; init; }

    /// <summary>Gets the parts of long messages.</summary>
    public BusyLinks? BusyLinks { get; init; }

    public void OnPartOfMessage(in Frame begun, Hello sender) => BusyLinks?.Receiving(begun, sender.From);

    public string? OnMessage(in Frame frame, Hello sender)
    {
        if (!MessageCodec.TryRead(frame.Body, out var message, out var error))
            return error;
        if (nodeOf(message.From) != sender.From || nodeOf(message.To) != self)
            return $"{sender.From} sent a message from {message.From} to {message.To}";
        Links?.CountReceived(sender.From, Frame.HeaderBytes + frame.Body.Length);
        Nodes?.HeapLimit.Note(sender.From, sender.MemoryBytes);
        return receive(frame.Route.Group, message, sender, new IncarnationStamp(frame.Correlation));
    }
}
