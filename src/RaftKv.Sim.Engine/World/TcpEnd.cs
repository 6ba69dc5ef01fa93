namespace RaftKv.Sim.World;

/// <summary>
/// The kernel's part of one end of a connection, as on Linux. It retransmits lost packets for a quarter of an hour,
/// puts arriving ones in order, and sends keep-alive probes. Acknowledgements are never lost.
/// </summary>
/// <param name="connection">The end.</param>
/// <param name="fabric">The network.</param>
/// <param name="loop">The process that owns the end.</param>
internal sealed class TcpEnd(SimConnection connection, NetworkFabric fabric, SimLoop loop) : SimEvent
{
    private static readonly TimeSpan _firstRetransmission = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan _longestRetransmission = TimeSpan.FromSeconds(120);

    /// <summary>The time that 15 retransmissions take, the default of <c>tcp_retries2</c>.</summary>
    private static readonly TimeSpan _defaultTimeout = TimeSpan.FromSeconds(924.6);

    private readonly List<Packet> _lost = [];
    private readonly Dictionary<long, Packet> _waiting = [];
    private long _expected;
    private long _delayedUntilTicks;
    private long _lastHeardTicks;
    private long? _firstLossTicks;
    private TimeSpan _backoff;
    private bool _hasGivenUp;
    private KeepAlive? _keepAlive;
    private EventHandle _nextProbe;
    private int _unansweredProbes;

    private enum Occasion
    {
        Retransmit,
        TimeOut,
        Probe,
        EndDelay,
    }

    public TcpEnd Peer { get; set; } = null!;

    /// <summary>True for the server's end.</summary>
    public bool IsAccepted { get; init; }

    /// <summary>The bytes that the program has not read from its socket.</summary>
    public int UnreadBytes { get; set; }

    /// <summary>Unread bytes beyond this size stay in the send buffer of the peer.</summary>
    public int ReceiveBufferBytes { get; set; } = int.MaxValue;

    /// <summary>How long bytes may stay unacknowledged (<c>TCP_USER_TIMEOUT</c>); null: the default.</summary>
    public TimeSpan? UserTimeout { get; set; }

    /// <summary>True if a close resets the connection, as with a linger time of 0.</summary>
    public bool AbortsOnClose { get; set; }

    public bool ResetsOnClose => AbortsOnClose || UnreadBytes > 0;

    /// <summary>The used part of the send buffer.</summary>
    public int BufferedBytes => connection.UnsentBytes + Math.Max(0, Peer.UnreadBytes - Peer.ReceiveBufferBytes);

    private Scheduler Scheduler => fabric.Scheduler;

    /// <summary>Starts, changes or (null) stops the probes.</summary>
    public void SetKeepAlive(KeepAlive? keepAlive)
    {
        if (keepAlive == _keepAlive)
            return;
        _keepAlive = keepAlive;
        _unansweredProbes = 0;
        Scheduler.Cancel(_nextProbe);
        if (keepAlive is not null)
            ProbeAfter(keepAlive.Idle);
    }

    /// <summary>Keeps the arriving packets from the program for a time.</summary>
    public void Delay(TimeSpan length)
    {
        _delayedUntilTicks = Math.Max(_delayedUntilTicks, Scheduler.NowTicks + length.Ticks);
        Scheduler.At(_delayedUntilTicks, loop, this, (long)Occasion.EndDelay);
    }

    /// <summary>Whether packets that the peer has sent are held up by a <see cref="Delay"/>.</summary>
    public bool AwaitsLatePackets => Scheduler.NowTicks < _delayedUntilTicks && _waiting.Count > 0;

    /// <summary>Keeps a packet that arrives before its turn. It arrives again when its turn has come.</summary>
    public bool HoldsBack(Packet packet)
    {
        if (packet.Sequence == Packet.OutOfBand)
            return false;
        if (packet.Sequence > _expected || Scheduler.NowTicks < _delayedUntilTicks)
        {
            _waiting.Add(packet.Sequence, packet);
            return true;
        }

        _expected++;
        _lastHeardTicks = Scheduler.NowTicks;
        if (Peer._lost.Count == 0)
            Peer._firstLossTicks = null;
        ReleaseNext();
        return false;
    }

    /// <summary>Keeps a packet of this end that the peer has not taken, and sends it again later.</summary>
    /// <returns>False if the packet is lost for good.</returns>
    public bool Retransmits(Packet packet)
    {
        if (_hasGivenUp || packet.Sequence == Packet.OutOfBand)
            return false;
        _lost.Add(packet);
        if (_lost.Count > 1)
            return true;
        _backoff = _firstLossTicks is null ? _firstRetransmission : Shorter(_backoff * 2, _longestRetransmission);
        _firstLossTicks ??= Scheduler.NowTicks;
        // The kernel goes on when the process is paused or has ended.
        Scheduler.After(Shorter(_backoff, TimeLeft()), null, this, (long)Occasion.Retransmit);
        return true;
    }

    /// <summary>Forgets the connection, as after a reset or a power loss.</summary>
    public void GiveUp()
    {
        _hasGivenUp = true;
        _lost.Clear();
    }

    public override void Fire(long argument)
    {
        switch ((Occasion)argument)
        {
            case Occasion.Retransmit when _lost.Count > 0:
                Retransmit();
                break;
            case Occasion.TimeOut:
                connection.End(CloseCause.TimedOut);
                break;
            case Occasion.Probe when connection.IsOpen:
                Probe(_keepAlive!);
                break;
            case Occasion.EndDelay:
                ReleaseNext();
                break;
        }
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private TimeSpan TimeLeft()
    {
        var deadline = _firstLossTicks!.Value + (UserTimeout ?? _defaultTimeout).Ticks;
        return new TimeSpan(Math.Max(0, deadline - Scheduler.NowTicks));
    }

    private void ReleaseNext()
    {
        if (_waiting.Remove(_expected, out var next))
            Scheduler.At(Scheduler.NowTicks, loop, next);
    }

    private void Retransmit()
    {
        if (TimeLeft() == TimeSpan.Zero)
        {
            GiveUp();
            Scheduler.After(TimeSpan.Zero, loop, this, (long)Occasion.TimeOut);
            return;
        }

        foreach (var packet in _lost.OrderBy(packet => packet.Sequence))
            connection.Carry(packet, null);
        _lost.Clear();
    }

    private void Probe(KeepAlive keepAlive)
    {
        var idle = new TimeSpan(Scheduler.NowTicks - _lastHeardTicks);
        if (idle < keepAlive.Idle)
        {
            _unansweredProbes = 0;
            ProbeAfter(keepAlive.Idle - idle);
            return;
        }

        if (_unansweredProbes == keepAlive.Probes)
        {
            connection.End(CloseCause.TimedOut);
            return;
        }

        var remote = connection.RemoteHost;
        var isAnswered =
            fabric.IsHostUp(remote) && fabric.Link(loop.Index, remote).IsUp && fabric.Link(remote, loop.Index).IsUp;
        if (isAnswered && Peer._hasGivenUp)
        {
            connection.End(CloseCause.Reset);
            return;
        }

        _unansweredProbes = isAnswered ? 0 : _unansweredProbes + 1;
        ProbeAfter(isAnswered ? keepAlive.Idle : keepAlive.Interval);
    }

    private void ProbeAfter(TimeSpan delay) => _nextProbe = Scheduler.After(delay, loop, this, (long)Occasion.Probe);
}

/// <summary>The settings of TCP's keep-alive.</summary>
/// <param name="Idle">The silence before the first probe.</param>
/// <param name="Interval">The time between probes without an answer.</param>
/// <param name="Probes">The number of such probes after which the connection ends.</param>
internal sealed record KeepAlive(TimeSpan Idle, TimeSpan Interval, int Probes);
