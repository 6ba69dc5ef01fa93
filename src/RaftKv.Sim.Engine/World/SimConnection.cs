using RaftKv.Platform;

namespace RaftKv.Sim.World;

/// <summary>One end of a simulated connection. <see cref="NetworkFabric"/> describes its behaviour.</summary>
internal sealed partial class SimConnection : SimEvent, IConnection
{
    private readonly NetworkFabric _fabric;
    private readonly SimNetwork _owner;
    private readonly Link _outgoing;
    private SimConnection _peer = null!;
    private State _state = State.Opening;
    private IConnectionHandler? _handler;

    /// <summary>The packets that arrived before <see cref="Start"/>; null after they were handed over.</summary>
    private Queue<Packet>? _early = new();

    private SimConnection(NetworkFabric fabric, SimNetwork owner, Link outgoing, string remoteAddress)
    {
        _fabric = fabric;
        _owner = owner;
        _outgoing = outgoing;
        _arrivals = new PacketArrivals(Scheduler, outgoing);
        RemoteAddress = remoteAddress;
    }

    private enum State
    {
        Opening,
        Open,
        Closed,
    }

    private enum Occasion
    {
        HandOverEarly,
        HandOverRest,
        Silence,
        Break,
        Broken,
    }

    public string RemoteAddress { get; }

    /// <summary>At the accepting end, the port of the peer; null: it has none.</summary>
    public ushort? ClientPort { get; private init; }

    /// <summary>The sending and the receiving host of arriving packets, as text.</summary>
    public (string From, string To) Route => ($"{_peer._owner}", $"{_owner}");

    /// <summary>The other end.</summary>
    public SimConnection Peer => _peer;

    /// <summary>The host of this end.</summary>
    public int Host => _outgoing.From;

    /// <summary>The peer's host.</summary>
    public int RemoteHost => _outgoing.To;

    public bool IsOpen => _state == State.Open;

    /// <summary>Why the connection has ended; null: it is open, or its owner has closed it.</summary>
    public CloseCause? Cause { get; private set; }

    /// <summary>True if the other end is closed, and this one does not know it yet.</summary>
    public bool IsHalfOpen => IsOpen && _peer._state == State.Closed;

    /// <summary>Whether the host of this dead end has another IP address by now, so that nobody resets it.</summary>
    public bool HasVanished { get; set; }

    /// <summary>Null unless <see cref="NetworkOptions.IsLikeLinux"/> is set.</summary>
    public TcpEnd? Tcp { get; private set; }

    public Scheduler Scheduler => _fabric.Scheduler;

    private bool IsOrdered => _fabric.Options.Mode != DeliveryMode.Adversarial;

    /// <summary>Creates both ends of a connection. Neither is open yet.</summary>
    public static (SimConnection Client, SimConnection Server) Pair(
        NetworkFabric fabric, SimNetwork client, SimNetwork server, string serverAddress, ushort? clientPort)
    {
        var there = fabric.Link(client.Loop.Index, server.Loop.Index);
        var back = fabric.Link(server.Loop.Index, client.Loop.Index);
        var clientEnd = new SimConnection(fabric, client, there, serverAddress);
        var serverEnd = new SimConnection(fabric, server, back, client.Loop.Name) { ClientPort = clientPort };
        clientEnd._peer = serverEnd;
        serverEnd._peer = clientEnd;
        if (fabric.Options.IsLikeLinux)
        {
            clientEnd.Tcp = new TcpEnd(clientEnd, fabric, client.Loop);
            serverEnd.Tcp = new TcpEnd(serverEnd, fabric, server.Loop) { IsAccepted = true, Peer = clientEnd.Tcp };
            clientEnd.Tcp.Peer = serverEnd.Tcp;
        }

        return (clientEnd, serverEnd);
    }

    /// <summary>Opens this end. Its bytes arrive at <paramref name="peerOpenTicks"/> or later.</summary>
    public void Open(long peerOpenTicks)
    {
        _state = State.Open;
        _arrivals.LastTicks = peerOpenTicks;
        _owner.Connections.Add(this);
    }

    public void Start(IConnectionHandler handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        if (_handler is not null)
            throw new InvalidOperationException("A connection is started once.");
        _handler = handler;
        if (_early!.Count > 0 || Cause is not null)
            Scheduler.Enqueue(new Work(_owner.Loop, this, null, (long)Occasion.HandOverEarly));
        else
            _early = null;
    }

    public void Dispose()
    {
        _handler = null;
        if (_state != State.Open)
            return;
        if (HasUnread || Tcp is { ResetsOnClose: true })
        {
            // TCP resets a connection that is closed with unread bytes, and drops unsent data.
            if (Tcp is null)
                _holeAt = 0;
            Tcp?.GiveUp();
            SendControl(PacketKind.Reset, Packet.OutOfBand);
        }
        else
        {
            SendControl(PacketKind.Close, _sequence);
        }

        Close();
    }

    /// <summary>Ends the connection after a crash. A host that still runs tells the peer.</summary>
    public void Die(bool isPowerLoss)
    {
        if (Tcp is not null && !isPowerLoss)
        {
            Dispose();
            return;
        }

        Tcp?.GiveUp();
        if (!isPowerLoss)
            SendControl(PacketKind.Reset, Packet.OutOfBand);
        Close();
    }

    public override void Fire(long argument)
    {
        switch ((Occasion)argument)
        {
            case Occasion.HandOverEarly:
                HandOverEarly();
                break;
            case Occasion.HandOverRest:
                _isRestScheduled = false;
                HandOverPiece();
                break;
            case Occasion.Silence:
                SendControl(PacketKind.Reset, Packet.OutOfBand);
                End(CloseCause.TimedOut);
                break;
            case Occasion.Break:
                LoseTail();
                _peer.LoseTail();
                break;
            case Occasion.Broken:
                End(CloseCause.Broken);
                break;
        }
    }

    /// <summary>Closes this end without a word to the peer, and tells its owner why.</summary>
    public void End(CloseCause cause)
    {
        if (_state != State.Open)
            return;
        Tcp?.GiveUp();
        Close();
        Cause = cause;
        if (_early is null)
            _handler?.Closed(Describe(cause));
    }

    private static string Describe(CloseCause cause) => cause switch
    {
        CloseCause.ClosedByPeer => "closed by the peer",
        CloseCause.Reset => "reset by the peer",
        CloseCause.TimedOut => "timed out: the peer is silent",
        _ => "the connection broke",
    };

    private void Close()
    {
        _state = State.Closed;
        _owner.Connections.Remove(this);
        Scheduler.Cancel(_silence);
        Scheduler.Record(_owner.Loop, TraceKind.Connection, _outgoing.To, 0, $"connection to {RemoteAddress} closed");
    }
}
