namespace RaftKv.Consensus;

/// <summary>A read that waits for the confirmation that the leader still leads.</summary>
/// <param name="From">The reader: this server, or a follower for its clients.</param>
/// <param name="Number">The reader's number for the read.</param>
/// <param name="Ticket">The heartbeat round or request that will confirm the read.</param>
/// <param name="Index">
/// The committed index when the ticket was assigned. The read needs a state that has applied at least this index.
/// </param>
internal readonly record struct WaitingRead(NodeId From, long Number, long Ticket, LogIndex Index);

/// <summary>
/// Reads in the order of their arrival. All reads that arrive while a ticket is unanswered share the next ticket. On
/// the leader, a ticket is a heartbeat round; on a follower, it is a request to the leader. A response to a ticket also
/// answers all earlier ones.
/// </summary>
internal sealed class ReadQueue
{
    private readonly Queue<WaitingRead> _new = [];
    private readonly Queue<WaitingRead> _asking = [];

    public int Count => _new.Count + _asking.Count;

    /// <summary>Whether some reads have no ticket yet.</summary>
    public bool HasNew => _new.Count > 0;

    /// <summary>Whether a ticket is unanswered.</summary>
    public bool IsAsking => _asking.Count > 0;

    public void Add(NodeId from, long number) => _new.Enqueue(new(from, number, 0, default));

    /// <summary>Assigns a ticket to all reads without one. Tickets must increase.</summary>
    public void Ticket(long ticket, LogIndex index)
    {
        while (_new.TryDequeue(out var read))
            _asking.Enqueue(read with { Ticket = ticket, Index = index });
    }

    /// <summary>Removes the oldest read with a ticket up to this one.</summary>
    public bool TryTake(long ticket, out WaitingRead read) =>
        _asking.TryPeek(out read) && read.Ticket <= ticket && _asking.TryDequeue(out read);

    /// <summary>Removes the oldest read.</summary>
    public bool TryTake(out WaitingRead read) => _asking.TryDequeue(out read) || _new.TryDequeue(out read);
}
