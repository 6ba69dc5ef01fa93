namespace RaftKv.Storage;

/// <summary>Distinguishes a torn tail, which recovery cuts off, from corruption, which recovery refuses.</summary>
/// <remarks>
/// <para>
/// All records of one flush form one batch with one checksum. A batch is written only when the previous batch has been
/// flushed, into space that is durably zero. So a crash can damage only the last batch. No caller was told that this
/// batch is durable, so recovery can drop it. A crash loses whole sectors (512 bytes) in any combination, or the end of
/// a write from any byte on. The lost parts still read as zeros.
/// </para>
/// <para>
/// So an invalid batch is torn if both conditions hold. (1) Nothing was written after it. There is no valid header of a
/// later batch and no later segment (recovery checks this first). If the batch's own header is valid, everything after
/// its end is zero. (2) A part of it is missing, in its header or, if the header is valid, in its body: all bytes of a
/// sector are zero, or the last byte is zero. The last byte of a complete batch is never zero.
/// </para>
/// <para>
/// One case cannot be decided: the very last batch is damaged and also contains, or has lost, a sector of zeros. It
/// looks like a torn tail and is cut.
/// </para>
/// </remarks>
internal static class TailRule
{
    public const int SectorBytes = 512;

    /// <summary>Why the invalid batch is corrupt; <see langword="null"/> if it is torn.</summary>
    /// <param name="segment">The last segment.</param>
    /// <param name="offset">The offset where the next batch should begin, but no valid batch does.</param>
    /// <param name="segmentChecksum">The checksum of the segment's header.</param>
    /// <param name="number">The expected number of the batch.</param>
    /// <param name="previous">The checksum of the previous batch's header, to which the batch must refer.</param>
    public static string? ReasonToRefuse(
        ReadOnlySpan<byte> segment, long offset, uint segmentChecksum, long number, uint previous)
    {
        if (BatchHeader.TryRead(segment, offset, segmentChecksum, out var header, out _))
        {
            if (header.Number != number || header.Previous != previous)
                return $"expected batch {number} (previous checksum {previous:x8}), "
                    + $"found batch {header.Number} (previous checksum {header.Previous:x8})";
            var written = segment[(int)header.End..].IndexOfAnyExcept((byte)0);
            if (written >= 0)
                return $"batch {number} has a wrong checksum, but offset {header.End + written} was written after it";
            return IsIncomplete(segment, offset + BatchHeader.Bytes, header.BodyBytes)
                ? null
                : $"batch {number} has a wrong checksum, but no part of it is missing";
        }

        for (var later = offset + BatchHeader.Alignment; later < segment.Length; later += BatchHeader.Alignment)
        {
            if (BatchHeader.TryRead(segment, later, segmentChecksum, out header, out _) && header.Number > number)
                return $"no header of batch {number}, and batch {header.Number} at offset {later} was written after it";
        }

        return IsIncomplete(segment, offset, (int)Math.Min(BatchHeader.Bytes, segment.Length - offset))
            ? null
            : $"the header of batch {number} has a wrong checksum, but no part of it is missing";
    }

    private static bool IsIncomplete(ReadOnlySpan<byte> segment, long offset, int bytes)
    {
        var end = offset + bytes;
        if (segment[(int)end - 1] == 0)
            return true;
        while (offset < end)
        {
            var next = Math.Min(end, (offset / SectorBytes + 1) * SectorBytes);
            if (!segment[(int)offset..(int)next].ContainsAnyExcept((byte)0))
                return true;
            offset = next;
        }

        return false;
    }
}
