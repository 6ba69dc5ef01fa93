namespace RaftKv.Sim.World;

/// <summary>
/// The limited bandwidth of one or more links. As with TCP, the connections take turns, a long message arrives in
/// segments, and only the send buffers limit the queue.
/// </summary>
internal sealed class SharedWire(Scheduler scheduler) : SimEvent
{
    private const int EthernetSegmentBytes = 1460;

    /// <summary>A fast wire has longer segments, because each one costs events.</summary>
    private const int MostSegmentsPerSecond = 200;

    /// <summary>A very slow wire has shorter ones, so that one there and one back fit in an election timeout.</summary>
    private const int LeastSegmentsPerSecond = 10;

    // The connections that have something to send. The first one has its turn.
    private readonly Queue<Sender> _senders = [];

    public int BytesPerSecond { get; set; } = int.MaxValue;

    /// <summary>The most bytes that a connection sends in one turn.</summary>
    public int SegmentBytes => Math.Clamp(
        EthernetSegmentBytes, BytesPerSecond / MostSegmentsPerSecond, BytesPerSecond / LeastSegmentsPerSecond);

    /// <summary>All bytes that were given to the wire, including those that still wait.</summary>
    public long Bytes { get; set; }

    /// <summary>Queues a packet of at most <see cref="SegmentBytes"/>.</summary>
    public void Add(SimConnection connection, Packet packet)
    {
        Bytes += packet.Bytes.Length;
        if (_senders.FirstOrDefault(each => each.Connection == connection) is { } sender)
        {
            sender.Packets.Enqueue(packet);
            return;
        }

        _senders.Enqueue(new Sender(connection, new Queue<Packet>([packet])));
        if (_senders.Count == 1)
            BeginTurn();
    }

    /// <summary>Ends a turn. The argument is the number of its packets.</summary>
    public override void Fire(long argument)
    {
        var sender = _senders.Dequeue();
        for (var sent = 0; sent < argument; sent++)
            sender.Connection.Propagate(sender.Packets.Dequeue(), scheduler.NowTicks);
        if (sender.Packets.Count > 0 && !sender.Connection.IsAborted)
            _senders.Enqueue(sender);
        if (_senders.Count > 0)
            BeginTurn();
    }

    private void BeginTurn()
    {
        var bytes = 0;
        var packets = 0;
        foreach (var packet in _senders.Peek().Packets)
        {
            if (packets > 0 && bytes + packet.Bytes.Length > SegmentBytes)
                break;
            bytes += packet.Bytes.Length;
            packets++;
        }

        scheduler.After(TimeSpan.FromTicks(bytes * TimeSpan.TicksPerSecond / BytesPerSecond), null, this, packets);
    }

    private sealed record Sender(SimConnection Connection, Queue<Packet> Packets);
}
