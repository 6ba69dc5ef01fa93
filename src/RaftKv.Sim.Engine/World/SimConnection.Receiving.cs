namespace RaftKv.Sim.World;

/// <content>The receiving half.</content>
internal sealed partial class SimConnection
{
    private static readonly TimeSpan _restDelayMean = TimeSpan.FromMicroseconds(200);

    private ByteCutter? _cutter;
    private long _nextSequence;
    private bool _isRestScheduled;

    private bool HasUnread =>
        _cutter is { IsEmpty: false } || (_early?.Any(static packet => packet.Kind == PacketKind.Data) ?? false);

    /// <summary>Shows a packet to the faults that wait for one.</summary>
    /// <returns>True if one has paused the process. The packet then arrives when the pause ends.</returns>
    public bool IsAmbushed(Packet packet)
    {
        if (_fabric.Ambushes.Count == 0 || packet.Kind != PacketKind.Data)
            return false;
        foreach (var ambush in _fabric.Ambushes)
            ambush(new Arrival(_owner.Loop.Index, Type: null, Sender: RemoteHost));
        if (_owner.Loop.IsPaused)
            _owner.Loop.Hold(new Work(_owner.Loop, packet, null, 0));
        return _owner.Loop.IsPaused;
    }

    /// <summary>Receives a packet, unless the link loses it.</summary>
    public void Arrive(Packet packet)
    {
        if (packet.IsDropped || packet.Sequence >= _peer._holeAt)
        {
            Tear(packet);
            _peer.Lose(packet);
            return;
        }

        var passage = _peer._outgoing.Admit(_owner.Loop, packet, 0);
        if (_fabric.Arriving is { } arriving && passage == Passage.Free && packet.Kind == PacketKind.Data && IsOpen)
            arriving(_owner.Loop.Index, this);
        if (_fabric.Passing is { } passing && passage == Passage.Free && packet.Kind == PacketKind.Data && IsOpen)
        {
            passing(packet);
            passage = packet.Sequence >= _peer._holeAt ? Passage.Lost : passage;
        }

        switch (passage)
        {
            case Passage.Lost:
                Tear(packet);
                _peer.Lose(packet);
                break;
            case Passage.Free when _state != State.Open:
                AnswerForNobody(packet);
                break;
            case Passage.Free when Tcp?.HoldsBack(packet) == true:
                break;
            case Passage.Free when _early is not null:
                _early.Enqueue(packet);
                break;
            case Passage.Free:
                HandOver(packet);
                break;
        }
    }

    /// <summary>Breaks the connection, so that neither a packet for this end nor any later one arrives.</summary>
    public void BreakBefore(Packet packet)
    {
        _peer._holeAt = Math.Min(_peer._holeAt, packet.Sequence);
        Break();
    }

    /// <summary>Handles a packet for an incarnation that has ended.</summary>
    public void ArriveAtDeadProcess(Packet packet)
    {
        var isHostUp = _fabric.IsHostUp(_owner.Loop.Index) && !HasVanished;
        if (isHostUp && _peer._outgoing.IsUp)
        {
            AnswerForNobody(packet);
            return;
        }

        _peer.Lose(packet);
        if (!isHostUp && Tcp is null)
            _peer.AwaitSilence();
    }

    /// <summary>Answers data for a socket that does not exist with a reset, as an operating system does.</summary>
    private void AnswerForNobody(Packet packet)
    {
        if (packet.Kind == PacketKind.Data)
            Refuse();
        // The reset may be lost.
        if (packet.Kind != PacketKind.Data || !_peer.IsOpen || _peer.Tcp?.Retransmits(packet) != true)
            _fabric.Return(packet);
    }

    /// <summary>Hands over the beginning of a lost packet, if all earlier ones have arrived.</summary>
    private void Tear(Packet packet)
    {
        var isNext = packet.Kind == PacketKind.Data && packet.Sequence == _nextSequence;
        if (!_fabric.Options.TearsMessages || !isNext || !IsOpen || _cutter is null)
            return;
        _cutter.Append(packet.Bytes[.._peer._outgoing.Choose.Choose("torn", packet.Bytes.Length)]);
        HandOverPiece();
    }

    private void HandOverEarly()
    {
        if (Cause is { } cause)
        {
            _handler?.Closed(Describe(cause));
            return;
        }

        var early = _early!;
        _early = null;
        while (_state == State.Open && early.TryDequeue(out var packet))
            HandOver(packet);
    }

    private void HandOver(Packet packet)
    {
        switch (packet.Kind)
        {
            case PacketKind.Data:
                _peer._bufferedBytes -= packet.BufferedBytes;
                _fabric.CountDelivery(packet.Bytes.Length);
                packet.IsDelivered = true;
                RecordDelivery(packet);
                if (_fabric.Options.Mode == DeliveryMode.ByteStream)
                    HandOverPieces(packet);
                else
                    _handler?.Received(packet.Bytes);
                break;
            case PacketKind.Finish:
                if (_cutter is { IsEmpty: false })
                    _handler?.Received(_cutter.TakeRest());
                _handler?.Received([]);
                break;
            case PacketKind.Close:
                if (_cutter is { IsEmpty: false })
                    _handler?.Received(_cutter.TakeRest());
                End(CloseCause.ClosedByPeer);
                break;
            case PacketKind.Reset:
                End(CloseCause.Reset);
                break;
        }

        _fabric.Return(packet);
    }

    private void RecordDelivery(Packet packet)
    {
        var description = Scheduler.Trace.IsRecording ? _fabric.Describe(packet.Bytes) : null;
        Scheduler.Record(
            _owner.Loop,
            TraceKind.Deliver,
            _outgoing.To,
            packet.Bytes.Length,
            $"from {_peer._owner}, {packet} {description}",
            packet.SentTicks,
            _peer._owner.Loop.Name);
        Scheduler.Trace.Hash.Add(packet.Bytes);
    }

    private void HandOverPieces(Packet packet)
    {
        _cutter ??= new ByteCutter(_peer._outgoing.Choose);
        _cutter.Append(packet.Bytes);
        _nextSequence = packet.Sequence + 1;
        HandOverPiece();
    }

    private void HandOverPiece()
    {
        if (_state != State.Open || _cutter!.IsEmpty)
            return;
        var piece = _cutter.TakePiece();
        if (!piece.IsEmpty)
            _handler?.Received(piece);
        if (_state != State.Open || _cutter.IsEmpty || _isRestScheduled)
            return;
        _isRestScheduled = true;
        var delay = _peer._outgoing.Choose.Exponential("rest delay", _restDelayMean);
        Scheduler.After(delay, _owner.Loop, this, (long)Occasion.HandOverRest);
    }
}
