using RaftKv.Wire;

namespace RaftKv.Hosting.Protocols;

/// <summary>A message, a request or a reply of a <see cref="NetworkNode"/>, as a whole frame.</summary>
internal sealed class OutgoingFrame
{
    /// <param name="kind">The kind of the frame.</param>
    /// <param name="number">Pairs a request with its replies.</param>
    /// <param name="body">The body of the frame.</param>
    public OutgoingFrame(FrameKind kind, ulong number, ReadOnlySpan<byte> body)
    {
        (Number, Bytes) = (number, new byte[Frame.HeaderBytes + body.Length]);
        body.CopyTo(Bytes.AsSpan(Frame.HeaderBytes));
        Frame.Seal(Bytes, kind, route: default, number);
    }

    public ulong Number { get; }

    public byte[] Bytes { get; }
}
