namespace RaftKv.Sim.World;

/// <content>The sending half: buffer, order, loss.</content>
internal sealed partial class SimConnection
{
    private readonly PacketArrivals _arrivals;
    private long _sequence;
    private int _bufferedBytes;

    /// <summary>The sequence number of the first lost packet. No later packet arrives.</summary>
    private long _holeAt = long.MaxValue;
    private EventHandle _silence;
    private bool _awaitsSilence;

    public int UnsentBytes => _bufferedBytes;

    /// <summary>Whether unsent bytes stay so, because this host is down or both ends have closed.</summary>
    public bool IsAborted => !IsOpen && (!_peer.IsOpen || !_fabric.IsHostUp(Host));

    public bool Send(ReadOnlySpan<byte> frames)
    {
        if (_state != State.Open)
            return false;
        if (!_owner.Loop.IsCurrent)
            throw new EscapeException($"{_owner.Loop} sent while another loop was running");
        if (frames.IsEmpty)
            return true;
        if (_bufferedBytes > 0 && _bufferedBytes + frames.Length > _fabric.Options.SendBufferBytes)
            return false;

        _bufferedBytes += frames.Length;
        while (_outgoing.Wire is { SegmentBytes: var segment } && frames.Length > segment)
        {
            Carry(_fabric.Rent(PacketKind.Data, _peer, _sequence++, frames[..segment], segment), null);
            frames = frames[segment..];
        }

        var isHello = _sequence == 0;
        var packet = _fabric.Rent(PacketKind.Data, _peer, _sequence++, frames, frames.Length);
        var action = _fabric.Judge(_outgoing, frames);
        if (action.IsDrop || !_outgoing.IsUp)
            Lose(packet);
        else if (IsOrdered || isHello)
            Carry(packet, action.Delay);
        else
            CarryWithChaos(packet, action.Delay);

        if (HasTrouble("break", _outgoing.Conditions.Break, "breaks their connection"))
            Break();
        return true;
    }

    /// <summary>Tells the peer that nothing more will be sent. It gets an empty piece after the last bytes.</summary>
    public void FinishSending()
    {
        if (_state == State.Open)
            SendControl(PacketKind.Finish, _sequence++);
    }

    /// <summary>Makes the connection break soon. It loses the packets on their way, and both ends are told.</summary>
    public void Break() => Scheduler.After(_outgoing.DrawLatency(), null, this, (long)Occasion.Break);

    /// <summary>Like <see cref="Break"/>, but nothing arrives that this end sends until then.</summary>
    public void BreakBeforeAnswer()
    {
        _holeAt = Math.Min(_holeAt, _sequence);
        Break();
    }

    /// <summary>Resets the connection at the peer.</summary>
    public void Refuse() => SendControl(PacketKind.Reset, Packet.OutOfBand);

    /// <summary>Sends a packet that does not overtake earlier ones.</summary>
    public void Carry(Packet packet, TimeSpan? delay)
    {
        if (_outgoing.Wire is { } wire)
            wire.Add(this, packet);
        else
            Propagate(packet, _outgoing.Transmit(packet.Bytes.Length), delay);
    }

    /// <summary>Schedules the arrival of a packet whose last byte leaves at a time.</summary>
    public void Propagate(Packet packet, long leavesTicks, TimeSpan? delay = null) =>
        _arrivals.AddInOrder(packet, _peer._owner.Loop, leavesTicks, delay);

    private void CarryWithChaos(Packet packet, TimeSpan? delay)
    {
        var conditions = _outgoing.Conditions;
        if (HasTrouble("duplicate", conditions.Duplicate, "arrives twice"))
            CarryOutOfOrder(_fabric.Rent(PacketKind.Data, _peer, packet.Sequence, packet.Bytes, 0), null);
        if (HasTrouble("drop", conditions.Drop, "is lost"))
            Lose(packet);
        else if (delay is not null || HasTrouble("reorder", conditions.Reorder, "is late"))
            CarryOutOfOrder(packet, delay);
        else
            Carry(packet, null);
    }

    private void CarryOutOfOrder(Packet packet, TimeSpan? delay) =>
        _arrivals.AddOutOfOrder(packet, _peer._owner.Loop, delay);

    private bool HasTrouble(string trouble, Ratio probability, string effect) =>
        _outgoing.HasTrouble(trouble, probability, _owner.Loop.Name, RemoteAddress, effect);

    private void SendControl(PacketKind kind, long sequence) => Carry(_fabric.Rent(kind, _peer, sequence, [], 0), null);

    private void LoseTail()
    {
        _holeAt = 0;
        Scheduler.After(_outgoing.DrawLatency(), _owner.Loop, this, (long)Occasion.Broken);
    }

    private void Lose(Packet packet)
    {
        Scheduler.Record(
            _owner.Loop, TraceKind.Lose, _outgoing.To, packet.Bytes.Length, $"to {RemoteAddress}, {packet}",
            packet.SentTicks, _peer._owner.Loop.Name);
        if (packet.Sequence < _holeAt && Tcp?.Retransmits(packet) == true)
            return;
        if (packet.Kind == PacketKind.Reset && _fabric.Options.NoticesLostResets && _peer._bufferedBytes > 0)
            _peer.AwaitSilence();
        if (packet.Kind is PacketKind.Data or PacketKind.Finish)
        {
            if (IsOrdered || packet.Sequence == 0)
            {
                _holeAt = Math.Min(_holeAt, packet.Sequence);
                AwaitSilence();
            }
            else
            {
                _bufferedBytes -= packet.BufferedBytes;
            }
        }

        _fabric.Return(packet);
    }

    /// <summary>
    /// Gives the connection up after a silence, because the peer does not acknowledge the lost bytes.
    /// </summary>
    private void AwaitSilence()
    {
        if (_state != State.Open || _awaitsSilence)
            return;
        _awaitsSilence = true;
        var patience = _outgoing.Choose.Between(
            "silence", _fabric.Options.SilenceLeast, _fabric.Options.SilenceMost);
        _silence = Scheduler.After(patience, _owner.Loop, this, (long)Occasion.Silence);
    }
}
