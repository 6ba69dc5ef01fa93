using System.Buffers;

namespace RaftKv.KeyValue;

/// <summary>A record of the history, as a snapshot finds it.</summary>
/// <param name="Bytes">The bytes in its block.</param>
/// <param name="SeparateValue">The old value that belongs behind them, unless they have it.</param>
/// <param name="Previous">The number of the key's record before it; 0 if there is none.</param>
internal readonly record struct StoredRecord(ReadOnlyMemory<byte> Bytes, MovableBytes? SeparateValue, long Previous)
{
    /// <summary>Writes the whole record. If its old value is on the disk, it stays there.</summary>
    public void WriteTo(IBufferWriter<byte> destination)
    {
        // The read may be given up, so it comes first.
        var value = SeparateValue is { } separate ? separate.Peek().AsSpan() : [];
        destination.Write(Bytes.Span);
        destination.Write(value);
    }
}
