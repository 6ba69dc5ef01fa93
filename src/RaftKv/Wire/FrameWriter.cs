using System.Numerics;
using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>Builds one frame at a time in a reused buffer.</summary>
internal sealed class FrameWriter(int maxBodyBytes = Frame.DefaultMaxBodyBytes)
{
    /// <summary>A larger buffer is released when the next frame begins.</summary>
    private const int RetainedBytes = 4 * 1024 * 1024;

    private byte[] _buffer = [];
    private int _length;
    private BufferUse _use;

    /// <summary>The largest body that a receiver accepts, in bytes.</summary>
    public int MaxBodyBytes { get; } = maxBodyBytes;

    /// <summary>Starts a frame.</summary>
    /// <returns>The space for the body. Fill all of it before <see cref="Seal"/>.</returns>
    /// <exception cref="FrameTooLargeException">The body exceeds the size that receivers accept.</exception>
    public Span<byte> Begin(int bodyBytes)
    {
        if (bodyBytes > MaxBodyBytes)
            throw new FrameTooLargeException(bodyBytes, MaxBodyBytes);
        _length = Frame.HeaderBytes + bodyBytes;
        if (_use.IsOversized(_buffer.Length, _length) || _length > _buffer.Length || _buffer.Length > RetainedBytes)
            _buffer = new byte[Math.Max(256, (int)BitOperations.RoundUpToPowerOf2((uint)_length))];
        return _buffer.AsSpan(Frame.HeaderBytes, bodyBytes);
    }

    /// <summary>Completes the frame.</summary>
    /// <returns>The whole frame. Valid until the next one begins.</returns>
    public ReadOnlySpan<byte> Seal(FrameKind kind, ulong correlation, Route route = default)
    {
        var frame = _buffer.AsSpan(0, _length);
        Frame.Seal(frame, kind, route, correlation);
        return frame;
    }
}
