using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>The newest segment, open for appending batches.</summary>
internal sealed class SegmentWriter(IDiskFile file, long length, uint checksum, long offset) : IDisposable
{
    private long _offset = offset;

    /// <summary>The checksum of the segment's header.</summary>
    public uint Checksum => checksum;

    /// <summary>The length of the file.</summary>
    public long Length => length;

    /// <summary>The bytes after the last batch.</summary>
    public long UnusedBytes => length - _offset;

    /// <summary>Whether the next segment will be needed soon.</summary>
    public bool IsHalfFull => _offset > length / 2;

    /// <summary>Whether a batch of this length fits after the last one, with room for a closing batch.</summary>
    public bool Fits(long batchBytes) => batchBytes <= length - _offset - Batch.ClosingBytes;

    /// <summary>Writes a batch. It must not change until the flush.</summary>
    /// <returns>The checksum of the batch's header.</returns>
    public uint Append(Batch batch, long number, uint previous)
    {
        var bytes = batch.Seal(number, _offset, previous, checksum, out var batchChecksum);
        for (var chunk = 0; chunk < bytes.Chunks; chunk++)
        {
            file.Write(_offset, bytes[chunk]);
            _offset += bytes[chunk].Length;
        }

        return batchChecksum;
    }

    /// <summary>Makes the batches written so far durable.</summary>
    public ValueTask FlushAsync() => file.FlushAsync();

    /// <summary>
    /// Records durably that the log continues in the next segment, which must already be durable. Without this record,
    /// recovery would not notice if the next segment were lost.
    /// </summary>
    public ValueTask CloseAsync(long lastBatch, uint lastChecksum)
    {
        _ = Append(new Batch(), lastBatch + 1, lastChecksum);
        return file.FlushAsync();
    }

    /// <inheritdoc/>
    public void Dispose() => file.Dispose();
}
