using System.Buffers;
using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>
/// The bytes of a batch, in chunks. One array for a burst of long values would take twice their size, in one piece that
/// a small heap may not have. The first chunk stays for the next batch, and further ones come from the pool.
/// </summary>
/// <param name="chunkBytes">The most bytes of a chunk.</param>
internal sealed class BatchBuffer(int chunkBytes = BatchBuffer.DefaultChunkBytes)
{
    public const int DefaultChunkBytes = 1 << 20;

    /// <summary>Room for any header.</summary>
    private const int LeastBytes = 512;

    private readonly int _chunkBytes = Math.Max(chunkBytes, LeastBytes);
    private readonly List<ArraySegment<byte>> _fullChunks = [];
    private byte[] _bytes = [];
    private int _used;
    private BufferUse _use;

    /// <summary>The number of bytes written.</summary>
    public long WrittenCount { get; private set; }

    public int Chunks => _fullChunks.Count + 1;

    /// <summary>The bytes of a chunk. Valid until the next write or <see cref="Clear"/>.</summary>
    public Memory<byte> this[int chunk] => chunk < _fullChunks.Count ? _fullChunks[chunk] : _bytes.AsMemory(0, _used);

    /// <summary>Adds bytes that lie in one chunk, and returns them for the caller to fill.</summary>
    public Span<byte> Take(int count)
    {
        Reserve(count);
        _used += count;
        WrittenCount += count;
        return _bytes.AsSpan(_used - count, count);
    }

    /// <summary>Adds any number of bytes.</summary>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var room = _used < _chunkBytes ? _chunkBytes - _used : _chunkBytes;
            var count = Math.Min(bytes.Length, room);
            bytes[..count].CopyTo(Take(count));
            bytes = bytes[count..];
        }
    }

    /// <summary>Empties the buffer, and keeps only its first chunk.</summary>
    public void Clear()
    {
        if (_fullChunks.Count > 0)
            ReturnFurtherChunks();
        if (_use.IsOversized(_bytes.Length, (int)Math.Min(WrittenCount, _chunkBytes)))
            _bytes = [];
        _used = 0;
        WrittenCount = 0;
    }

    private void Reserve(int count)
    {
        var wanted = _used + count;
        if (wanted > _chunkBytes)
        {
            _fullChunks.Add(new ArraySegment<byte>(_bytes, 0, _used));
            _bytes = ArrayPool<byte>.Shared.Rent(_chunkBytes);
            _used = 0;
        }
        else if (wanted > _bytes.Length)
        {
            Array.Resize(ref _bytes, Math.Clamp(Math.Max(wanted, 2 * _bytes.Length), LeastBytes, _chunkBytes));
        }
    }

    private void ReturnFurtherChunks()
    {
        ArrayPool<byte>.Shared.Return(_bytes);
        foreach (var chunk in _fullChunks.Skip(1))
            ArrayPool<byte>.Shared.Return(chunk.Array!);
        _bytes = _fullChunks[0].Array!;
        _fullChunks.Clear();
    }
}
