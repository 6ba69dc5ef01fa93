using RaftKv.Consensus;

namespace RaftKv.Sim.Search;

/// <summary>The links between the cores. Without a deviation, a message arrives after one millisecond.</summary>
internal sealed class CoreNetwork(int servers, CoreTrace? trace)
{
    private readonly int[,] _cutUntil = new int[servers + 1, servers + 1];
    private readonly int[,] _stalledUntil = new int[servers + 1, servers + 1];
    private readonly List<Packet> _packets = [];

    /// <summary>The messages on their way, in the order of sending.</summary>
    public IReadOnlyList<Packet> Packets => _packets;

    /// <summary>The time of the next arrival.</summary>
    public int NextArrival
    {
        get
        {
            var next = int.MaxValue;
            foreach (var packet in _packets)
                next = Math.Min(next, packet.Due);
            return next;
        }
    }

    public long SentMessages { get; private set; }

    public void Send(in Message message, int now)
    {
        SentMessages++;
        _packets.Add(new Packet(message, now) { Due = now + 1 });
    }

    public void Cut(int from, int to, int until) => _cutUntil[from, to] = Math.Max(_cutUntil[from, to], until);

    public void Stall(int from, int to, int until) => _stalledUntil[from, to] = until;

    /// <summary>Cuts all links between the others and one or two servers.</summary>
    public void Isolate(int server, int companion, int until)
    {
        for (var from = 1; from <= servers; from++)
        {
            for (var to = 1; to <= servers; to++)
            {
                if ((from == server || from == companion) != (to == server || to == companion))
                    Cut(from, to, until);
            }
        }
    }

    /// <summary>Delays the first message that arrives on a link now, or a copy of it.</summary>
    public void Delay(Deviation delay, bool isCopy)
    {
        var first = _packets.Find(packet =>
            packet.Due <= delay.At && packet.Message.From.Value == delay.Server
            && packet.Message.To.Value == delay.Other);
        if (first is null)
            return;
        if (isCopy)
            _packets.Add(new Packet(first.Message, first.SentAt) { Due = delay.Until });
        else
            first.Due = delay.Until;
    }

    public void Heal(int now)
    {
        Array.Clear(_cutUntil);
        Array.Clear(_stalledUntil);
        foreach (var packet in _packets)
            packet.Due = now;
    }

    /// <summary>Gives the messages that are due to their receivers.</summary>
    public void Deliver(CoreServer[] receivers, int now)
    {
        var kept = 0;
        for (var position = 0; position < _packets.Count; position++)
        {
            var packet = _packets[position];
            var from = packet.Message.From.Value;
            var to = packet.Message.To.Value;
            packet.Due = Math.Max(packet.Due, _stalledUntil[from, to]);
            if (packet.Due > now)
            {
                _packets[kept++] = packet;
            }
            else if (_cutUntil[from, to] > now || !receivers[to - 1].IsUp)
            {
                trace?.Lost(packet.Message);
            }
            else
            {
                trace?.Delivered(packet.Message, packet.SentAt);
                receivers[to - 1].Post(Input.Received(packet.Message));
            }
        }

        _packets.RemoveRange(kept, _packets.Count - kept);
    }

    internal sealed class Packet(Message message, int sentAt)
    {
        public Message Message { get; } = message;

        public int SentAt { get; } = sentAt;

        public int Due { get; set; }
    }
}
