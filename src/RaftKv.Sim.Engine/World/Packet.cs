using System.Numerics;

namespace RaftKv.Sim.World;

/// <summary>
/// A message on its way from one end of a connection to the other. Packets are reused with their buffers.
/// </summary>
internal sealed class Packet : SimEvent
{
    /// <summary>
    /// The sequence number of packets outside the stream. They arrive even if the stream has lost bytes.
    /// </summary>
    public const long OutOfBand = -1;

    private byte[] _buffer = [];
    private int _length;

    public PacketKind Kind { get; private set; }

    /// <summary>The receiving end.</summary>
    public SimConnection Target { get; private set; } = null!;

    /// <summary>Its number in this direction of the connection, or <see cref="OutOfBand"/>.</summary>
    public long Sequence { get; private set; }

    /// <summary>The bytes that it occupies in the send buffer; 0 for a duplicate.</summary>
    public int BufferedBytes { get; private set; }

    /// <summary>The sending and the receiving host, as text.</summary>
    public string Route => $"{Target.Route.From} -> {Target.Route.To}";

    /// <summary>The time when it was sent.</summary>
    public long SentTicks { get; set; }

    /// <summary>The time of its arrival; null if it was lost before it left.</summary>
    public long? DueTicks { get; set; }

    /// <summary>Whether it will be lost when it arrives, although its link works.</summary>
    public bool IsDropped { get; set; }

    /// <summary>Whether the receiving process has got it.</summary>
    public bool IsDelivered { get; set; }

    public ReadOnlySpan<byte> Bytes => _buffer.AsSpan(0, _length);

    public void Prepare(
        PacketKind kind, SimConnection target, long sequence, ReadOnlySpan<byte> bytes, int bufferedBytes)
    {
        Kind = kind;
        Target = target;
        Sequence = sequence;
        BufferedBytes = bufferedBytes;
        DueTicks = null;
        IsDropped = false;
        IsDelivered = false;
        if (_buffer.Length < bytes.Length)
            _buffer = new byte[BitOperations.RoundUpToPowerOf2((uint)bytes.Length)];
        bytes.CopyTo(_buffer);
        _length = bytes.Length;
    }

    /// <summary>The packet as text, for the trace.</summary>
    public override string ToString() =>
        Kind == PacketKind.Data ? $"{_length} bytes" : Kind.ToString().ToLowerInvariant();

    public override void Fire(long argument)
    {
        if (!Target.IsAmbushed(this))
            Target.Arrive(this);
    }

    public override void Discard(long argument) => Target.ArriveAtDeadProcess(this);
}

internal enum PacketKind
{
    Data,

    /// <summary>The sender will send nothing more, but still receives.</summary>
    Finish,

    /// <summary>The sender has closed the connection.</summary>
    Close,

    /// <summary>The sender does not know this connection, or has given it up.</summary>
    Reset,
}
