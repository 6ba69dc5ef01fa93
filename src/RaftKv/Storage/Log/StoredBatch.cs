using RaftKv.Checksums;

namespace RaftKv.Storage;

/// <summary>A valid batch in a segment.</summary>
/// <param name="Header">The header.</param>
/// <param name="Checksum">The checksum of the header.</param>
/// <param name="Records">The records; empty if the log continues in the next segment.</param>
internal readonly record struct StoredBatch(BatchHeader Header, uint Checksum, ReadOnlyMemory<byte> Records)
{
    /// <summary>Reads a segment's batches in order, up to its end or the first damage.</summary>
    /// <param name="segment">The segment.</param>
    /// <param name="header">The segment's header.</param>
    /// <param name="segmentChecksum">The checksum of that header.</param>
    public static IEnumerable<StoredBatch> ReadAll(
        ReadOnlyMemory<byte> segment, SegmentHeader header, uint segmentChecksum)
    {
        var (offset, last, previous) = ((long)header.Bytes, header.LastBatch, header.LastChecksum);
        while (BatchHeader.TryRead(segment.Span, offset, segmentChecksum, out var batch, out var checksum)
            && batch.Number == last + 1 && batch.Previous == previous)
        {
            var body = segment.Slice((int)offset + BatchHeader.Bytes, batch.BodyBytes);
            if (Crc32C.Append(0, body.Span) != batch.BodyChecksum)
                yield break;
            yield return new StoredBatch(batch, checksum, body[..BatchHeader.Records(body.Span).Length]);
            (offset, last, previous) = (batch.End, batch.Number, checksum);
        }
    }

    /// <summary>Like <see cref="ReadAll"/>, but goes on behind damage. So batches may be missing.</summary>
    public static IEnumerable<StoredBatch> ReadSurviving(
        ReadOnlyMemory<byte> segment, SegmentHeader header, uint segmentChecksum)
    {
        for (long offset = header.Bytes; offset < segment.Length; offset += BatchHeader.Alignment)
        {
            if (!BatchHeader.TryRead(segment.Span, offset, segmentChecksum, out var batch, out var checksum))
                continue;
            var body = segment.Slice((int)offset + BatchHeader.Bytes, batch.BodyBytes);
            if (Crc32C.Append(0, body.Span) == batch.BodyChecksum)
                yield return new StoredBatch(batch, checksum, body[..BatchHeader.Records(body.Span).Length]);
            offset = batch.End - BatchHeader.Alignment;
        }
    }
}
