using RaftKv.Checksums;
using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>
/// The writes that one flush makes durable, encoded as they are added. An empty batch closes a segment; the log
/// continues in the next one.
/// </summary>
internal sealed class Batch
{
    /// <summary>The length of an empty batch.</summary>
    public const int ClosingBytes = BatchHeader.Bytes + BatchHeader.Alignment;

    private readonly BatchBuffer _bytes;

    /// <param name="chunkBytes">The most bytes of one write.</param>
    public Batch(int chunkBytes = BatchBuffer.DefaultChunkBytes)
    {
        _bytes = new BatchBuffer(chunkBytes);
        Clear();
    }

    /// <summary>Whether there is nothing to write.</summary>
    public bool IsEmpty => _bytes.WrittenCount == BatchHeader.Bytes;

    /// <summary>The length of header and body, with padding.</summary>
    public long Bytes => BatchHeader.Align(_bytes.WrittenCount + 1L);

    /// <summary>The groups with records in the batch.</summary>
    public List<GroupLog> Groups { get; } = [];

    /// <summary>Adds a write.</summary>
    public void Add(GroupLog group, in StorageWrite write)
    {
        if (!group.IsInBatch)
            Groups.Add(group);
        RecordCodec.Encode(group.Id, write, _bytes);
        group.Append(write);
    }

    /// <summary>Ends the body, and fills in the header.</summary>
    /// <returns>The bytes to write; valid until <see cref="Clear"/>.</returns>
    public BatchBuffer Seal(long number, long offset, uint previous, uint segmentChecksum, out uint checksum)
    {
        BatchHeader.EndBody(_bytes.Take((int)(Bytes - _bytes.WrittenCount)));
        var bodyChecksum = Crc32C.Append(0, _bytes[0].Span[BatchHeader.Bytes..]);
        for (var chunk = 1; chunk < _bytes.Chunks; chunk++)
            bodyChecksum = Crc32C.Append(bodyChecksum, _bytes[chunk].Span);
        var bodyBytes = checked((int)(_bytes.WrittenCount - BatchHeader.Bytes));
        var header = new BatchHeader(bodyBytes, bodyChecksum, number, offset, previous);
        checksum = header.Write(_bytes[0].Span, segmentChecksum);
        return _bytes;
    }

    /// <summary>Empties the batch.</summary>
    public void Clear()
    {
        _bytes.Clear();
        _bytes.Take(BatchHeader.Bytes).Clear();
        Groups.Clear();
    }
}
