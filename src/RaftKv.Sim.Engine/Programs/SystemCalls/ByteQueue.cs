namespace RaftKv.Sim.Programs;

/// <summary>The bytes that have arrived at a socket and were not read yet.</summary>
internal sealed class ByteQueue
{
    private byte[] _buffer = [];
    private int _start;

    public int Count { get; private set; }

    public void Add(ReadOnlySpan<byte> bytes)
    {
        if (_start + Count + bytes.Length > _buffer.Length)
        {
            var room = Count + bytes.Length > _buffer.Length / 2
                ? new byte[Math.Max(1024, 2 * (Count + bytes.Length))]
                : _buffer;
            _buffer.AsSpan(_start, Count).CopyTo(room);
            (_buffer, _start) = (room, 0);
        }

        bytes.CopyTo(_buffer.AsSpan(_start + Count));
        Count += bytes.Length;
    }

    /// <summary>Takes bytes from the front, or only looks at them.</summary>
    public int Read(Span<byte> destination, bool isPeek)
    {
        var length = Math.Min(destination.Length, Count);
        _buffer.AsSpan(_start, length).CopyTo(destination);
        if (!isPeek)
            (_start, Count) = (_start + length, Count - length);
        return length;
    }
}
