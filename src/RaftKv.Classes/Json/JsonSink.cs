using System.Buffers;
using System.IO.Hashing;

namespace RaftKv.Classes.Json;

/// <summary>Receives JSON in chunks, so that a large state needs no growing array. It keeps or hashes them.</summary>
/// <param name="hash">Gets the bytes; <see langword="null"/>: they are kept.</param>
internal sealed class JsonSink(XxHash3? hash = null) : IBufferWriter<byte>
{
    private const int SmallestChunkBytes = 256;
    private const int LargestChunkBytes = 256 * 1024;

    private readonly List<ReadOnlyMemory<byte>> _full = [];
    private byte[] _chunk = [];
    private int _used;

    public long Length { get; private set; }

    public bool KeepsBytes => hash is null;

    public void Advance(int count)
    {
        _used += count;
        Length += count;
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_chunk.Length - _used > sizeHint)
            return _chunk.AsMemory(_used);
        EndChunk();
        var bytes = Math.Max(sizeHint, (int)Math.Clamp(Length, SmallestChunkBytes, LargestChunkBytes));
        if (hash is null || _chunk.Length < bytes)
            _chunk = new byte[bytes];
        return _chunk;
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <summary>The hash of all bytes so far.</summary>
    public ulong Hash()
    {
        EndChunk();
        return hash!.GetCurrentHashAsUInt64();
    }

    public byte[] ToArray()
    {
        if (Length > Array.MaxLength)
            throw new NotSupportedException($"the state has {Length} bytes; the limit is {Array.MaxLength}");
        var bytes = new byte[Length];
        var rest = bytes.AsMemory();
        foreach (var chunk in _full)
        {
            chunk.CopyTo(rest);
            rest = rest[chunk.Length..];
        }

        _chunk.AsMemory(0, _used).CopyTo(rest);
        return bytes;
    }

    private void EndChunk()
    {
        if (hash is not null)
            hash.Append(_chunk.AsSpan(0, _used));
        else if (_used > 0)
            _full.Add(_chunk.AsMemory(0, _used));
        _used = 0;
    }
}
