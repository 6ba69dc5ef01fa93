using System.Buffers;
using System.Numerics;
using RaftKv.Diagnostics;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// The bytes that wait to be sent. One buffer fills while another is being sent, and full buffers queue between them.
/// All connections share a pool of the larger buffers. A queue therefore uses hardly more memory than it has bytes,
/// and little when it is empty.
/// </summary>
internal sealed class SocketSendQueue(int maxBytes)
{
    private const int ChunkBytes = 256 * 1024;

    /// <summary>Smaller buffers stay with their queue.</summary>
    private const int LeastPooledBytes = 32 * 1024;

    /// <summary>The pool has as many buffers of each smaller size, which take less than the chunks together.</summary>
    private const int BytesPerPooledChunk = 2 * ChunkBytes;

    /// <summary>The pool keeps at most this part of the heap, which no account of memory counts.</summary>
    private const int PoolPart = 64;

    // The runtime's shared pool would keep 8 MiB for each processor, however small the heap is.
    private static readonly ArrayPool<byte> _pool = ArrayPool<byte>.Create(
        ChunkBytes, (int)Math.Clamp(Nodes.NodeMemory.LimitBytes / PoolPart / BytesPerPooledChunk, 2, 128));

    private readonly Queue<byte[]> _full = [];
    private byte[] _filling = [];
    private byte[] _sending = [];
    private int _filled;
    private int _from;
    private int _to;

    /// <summary>Bytes that have not been sent yet.</summary>
    public int Bytes { get; private set; }

    /// <summary>Appends a copy of the bytes.</summary>
    /// <returns>
    /// <see langword="false"/> if the bytes do not fit. An empty queue accepts a message of any size.
    /// </returns>
    public bool TryAdd(ReadOnlySpan<byte> bytes)
    {
        if (Bytes > 0 && (long)Bytes + bytes.Length > maxBytes)
            return false;
        Bytes += bytes.Length;
        while (true)
        {
            if (_filled + (long)bytes.Length > _filling.Length && _filling.Length < ChunkBytes)
                Grow(_filled + (long)bytes.Length);
            var count = Math.Min(bytes.Length, _filling.Length - _filled);
            bytes[..count].CopyTo(_filling.AsSpan(_filled));
            _filled += count;
            bytes = bytes[count..];
            if (bytes.IsEmpty)
                return true;
            _full.Enqueue(_filling);
            (_filling, _filled) = (_pool.Rent(ChunkBytes), 0);
        }
    }

    /// <summary>
    /// Takes the next bytes to send. They stay unchanged until <see cref="Sent"/> says how many were sent.
    /// </summary>
    public bool TryTake(out Memory<byte> bytes)
    {
        if (_from == _to)
        {
            if (_full.TryDequeue(out var next))
            {
                Release(ref _sending);
                (_sending, _from, _to) = (next, 0, next.Length);
            }
            else
            {
                (_filling, _sending) = (_sending, _filling);
                (_from, _to, _filled) = (0, _filled, 0);
                Release(ref _filling);
                if (_to == 0)
                    Release(ref _sending);
            }
        }

        bytes = _sending.AsMemory(_from, _to - _from);
        return bytes.Length > 0;
    }

    /// <summary>Records that the first <paramref name="count"/> of the taken bytes were sent.</summary>
    public void Sent(int count)
    {
        _from += count;
        Bytes -= count;
    }

    /// <summary>
    /// Releases the memory when the connection closes, except the buffer that the system may still be sending.
    /// </summary>
    public void Clear()
    {
        while (_full.TryDequeue(out var buffer))
            Release(ref buffer);
        Release(ref _filling);
        (Bytes, _filled) = (0, 0);
    }

    private static void Release(ref byte[] buffer)
    {
        if (buffer.Length < LeastPooledBytes)
            return;
        // A queue that still used the buffer would send a frame with a wrong checksum.
        if (Assertions.AreOn)
            buffer.AsSpan().Fill(0xDD);
        _pool.Return(buffer);
        buffer = [];
    }

    private void Grow(long bytes)
    {
        var length = (int)BitOperations.RoundUpToPowerOf2((uint)Math.Clamp(bytes, 4096, ChunkBytes));
        var larger = length >= LeastPooledBytes ? _pool.Rent(length) : new byte[length];
        _filling.AsSpan(0, _filled).CopyTo(larger);
        Release(ref _filling);
        _filling = larger;
    }
}
