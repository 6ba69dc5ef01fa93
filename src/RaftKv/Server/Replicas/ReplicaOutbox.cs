using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>Sends the core's messages. It holds a message until the write that the message names is durable.</summary>
internal sealed class ReplicaOutbox(SendToPeer send, ReplicaObserver? observer)
{
    private readonly Queue<OutboundMessage> _heldMessages = [];

    /// <summary>The last durable write that the core knows of. The disk may be up to a turn ahead.</summary>
    public long DurableToken { get; set; }

    /// <summary>The number of AppendEntries sent to followers, including heartbeats.</summary>
    public long AppendEntriesSent { get; private set; }

    public void SendOrHold(in OutboundMessage outbound)
    {
        if (outbound.After <= DurableToken)
            Send(outbound.Message);
        else
            _heldMessages.Enqueue(outbound);
    }

    public void ReleaseHeldMessages()
    {
        while (_heldMessages.TryPeek(out var outbound) && outbound.After <= DurableToken)
            Send(_heldMessages.Dequeue().Message);
    }

    private void Send(in Message message)
    {
        if (message.Kind == MessageKind.AppendEntries)
            AppendEntriesSent++;
        observer?.Sending(message);
        send(message);
    }
}
