using System.Buffers;
using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>
/// The bytes of a batch. Large arrays come from the pool. Otherwise batches of large values would create several times
/// their size as garbage.
/// </summary>
internal sealed class BatchBuffer : IBufferWriter<byte>
{
    private const int RetainedBytes = 4 << 20;
    private byte[] _bytes = [];
    private bool _isRented;
    private BufferUse _use;

    /// <summary>The number of bytes written.</summary>
    public int WrittenCount { get; private set; }

    /// <summary>The bytes written so far. Valid until the next write or <see cref="Clear"/>.</summary>
    public Memory<byte> Written => _bytes.AsMemory(0, WrittenCount);

    /// <inheritdoc/>
    public void Advance(int count) => WrittenCount += count;

    /// <inheritdoc/>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Reserve(Math.Max(sizeHint, 1));
        return _bytes.AsMemory(WrittenCount);
    }

    /// <inheritdoc/>
    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <summary>Empties the buffer. Returns an unusually large array to the pool.</summary>
    public void Clear()
    {
        if (_use.IsOversized(_bytes.Length, WrittenCount) || _bytes.Length > RetainedBytes)
            Replace([], isRented: false);
        WrittenCount = 0;
    }

    private void Reserve(int bytes)
    {
        var wanted = checked(WrittenCount + bytes);
        if (wanted <= _bytes.Length)
            return;
        var length = (int)Math.Min(Math.Max(wanted, Math.Max(512, 2L * _bytes.Length)), Array.MaxLength);
        var isRented = length > RetainedBytes;
        var larger = isRented ? ArrayPool<byte>.Shared.Rent(length) : new byte[length];
        Written.CopyTo(larger);
        Replace(larger, isRented);
    }

    private void Replace(byte[] bytes, bool isRented)
    {
        if (_isRented)
            ArrayPool<byte>.Shared.Return(_bytes);
        (_bytes, _isRented) = (bytes, isRented);
    }
}
