using System.Text;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>Pairs the messages of a seed: the answer to a request is the next message that comes back.</summary>
internal sealed class Exchanges
{
    private readonly Dictionary<SimConnection, End> _ends = [];
    private readonly SimWorld _world;
    private readonly WireTexts _texts;

    public Exchanges(SimWorld world, WireTexts texts)
    {
        (_world, _texts) = (world, texts);
        world.Network.Passing = Notice;
    }

    /// <summary>Occurs just before a request arrives.</summary>
    public event Action<Exchange, Packet>? Requested;

    /// <summary>Occurs just before the first bytes of its answer arrive.</summary>
    public event Action<Exchange, Packet>? Answered;

    private void Notice(Packet packet)
    {
        var (connection, now) = (packet.Target, _world.Scheduler.NowTicks);
        var end = EndOf(connection);
        // A packet that was held back or retransmitted comes here again.
        if (packet.Sequence < end.NextSequence || _texts.IsControl(packet.Bytes))
            return;
        end.NextSequence = packet.Sequence + 1;
        var asked = EndOf(connection.Peer).Unanswered;
        var answered = asked.FindAll(exchange => exchange.ArrivalTicks <= packet.SentTicks);
        asked.RemoveRange(0, answered.Count);
        foreach (var exchange in answered)
        {
            exchange.AnswerTicks = now;
            Answered?.Invoke(exchange, packet);
        }

        var request = new Exchange(
            connection, _world.Nodes[connection.RemoteHost], _world.Nodes[connection.Host],
            _texts.Describe(packet.Bytes), now);
        end.Unanswered.Add(request);
        Requested?.Invoke(request, packet);
    }

    private End EndOf(SimConnection connection) =>
        _ends.TryGetValue(connection, out var end) ? end : _ends[connection] = new End();

    private sealed class End
    {
        public long NextSequence { get; set; }

        /// <summary>The requests that have arrived at this end, oldest first.</summary>
        public List<Exchange> Unanswered { get; } = [];
    }
}

/// <summary>A message, which may get an answer.</summary>
/// <param name="connection">The receiving end.</param>
/// <param name="sender">The sending host.</param>
/// <param name="receiver">The receiving host.</param>
/// <param name="text">The message, as a trace shows it.</param>
/// <param name="arrivalTicks">The time of its arrival.</param>
internal sealed class Exchange(
    SimConnection connection, SimNode sender, SimNode receiver, string text, long arrivalTicks)
{
    public SimConnection Connection => connection;

    public SimNode Sender => sender;

    public SimNode Receiver => receiver;

    public string Text => text;

    public long ArrivalTicks => arrivalTicks;

    public long? AnswerTicks { get; set; }

    /// <summary>False for a message from a server to its client, such as a broker's delivery.</summary>
    public bool IsToServer => connection.Tcp is { IsAccepted: true };

    /// <summary>The text is cut off and lacks headers, so the bytes count, too.</summary>
    public bool Contains(string words, Packet packet) =>
        RequestWords.Contains(text, words) || RequestWords.Contains(Encoding.UTF8.GetString(packet.Bytes), words);
}
