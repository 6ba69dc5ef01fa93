using System.Buffers;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// Holds one segment after the other during recovery. The last one is mostly zeros. These are not copied, because the
/// system provides memory only when it is written, and a node would keep that memory for long.
/// </summary>
internal sealed class SegmentBuffer
{
    private const int ChunkBytes = 512 << 10;

    private byte[] _bytes = [];

    /// <summary>The length of the last segment without the zeros at its end.</summary>
    public int Used { get; private set; }

    /// <summary>Reads a segment. The result is valid until the next call.</summary>
    /// <exception cref="CorruptStorageException">The file is too long, or shorter than it claims.</exception>
    public async Task<Memory<byte>> ReadAsync(string name, IDiskFile file, bool isLast)
    {
        if (file.Length > Array.MaxLength)
            throw new CorruptStorageException(name, 0, $"{file.Length} bytes are too many for a segment");
        var length = (int)file.Length;
        if (length > _bytes.Length)
            _bytes = new byte[length];
        if (!isLast)
            return await ReadFullAsync(name, file, _bytes.AsMemory(0, length));
        _bytes.AsSpan(0, Used).Clear();
        Used = 0;
        using var rented = MemoryPool<byte>.Shared.Rent(Math.Min(ChunkBytes, length));
        for (var offset = 0; offset < length;)
        {
            var chunk = rented.Memory[..Math.Min(ChunkBytes, length - offset)];
            if (await file.ReadAsync(offset, chunk) != chunk.Length)
                throw new CorruptStorageException(name, 0, "the file ended early");
            if (chunk.Span.LastIndexOfAnyExcept((byte)0) + 1 is > 0 and var used)
            {
                chunk[..used].CopyTo(_bytes.AsMemory(offset));
                Used = offset + used;
            }

            offset += chunk.Length;
        }

        return _bytes.AsMemory(0, length);
    }

    private async Task<Memory<byte>> ReadFullAsync(string name, IDiskFile file, Memory<byte> bytes)
    {
        Used = Math.Max(Used, bytes.Length);
        return await file.ReadAsync(0, bytes) == bytes.Length
            ? bytes
            : throw new CorruptStorageException(name, 0, "the file ended early");
    }
}
