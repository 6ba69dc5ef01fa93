namespace RaftKv.Storage;

/// <summary>The room on the disk for one snapshot that the node can do without. The log's needs come first.</summary>
/// <param name="freeBytes">Asks for the free space of the disk.</param>
/// <param name="segmentBytes">The length of a segment of the log.</param>
internal sealed class DiskRoom(Func<ValueTask<long>> freeBytes, long segmentBytes)
{
    /// <summary>
    /// The log cannot use less than a segment, and a backup is never more urgent than on such a disk. So only this part
    /// of its space stays free, for small files and for values that leave the memory.
    /// </summary>
    private const int ReservedPartOfRest = 8;

    private long? _reservedBytes;
    private long? _measuredAt;
    private long _availableBytes;

    /// <summary>Whether a snapshot surely fits, although its size is only an estimate.</summary>
    public async ValueTask<bool> IsAmpleAsync(long stateBytes) =>
        await freeBytes() - segmentBytes >= stateBytes + (stateBytes / 4);

    /// <summary>Requires room for the snapshot. It measures again after each flush, as other files grow, too.</summary>
    /// <param name="bytes">The length that the snapshot is about to reach.</param>
    /// <param name="flushedBytes">The part of it that is on the disk already.</param>
    /// <exception cref="DiskFullException">There is no room.</exception>
    public async ValueTask RequireAsync(long bytes, long flushedBytes = 0)
    {
        if (_measuredAt != flushedBytes)
        {
            var free = await freeBytes();
            _measuredAt = flushedBytes;
            _availableBytes = Math.Clamp(free, 0, long.MaxValue - flushedBytes) + flushedBytes;
            _reservedBytes = _availableBytes >= segmentBytes
                ? segmentBytes
                : _reservedBytes ?? (_availableBytes / ReservedPartOfRest);
        }

        if (bytes > _availableBytes - _reservedBytes)
            throw new DiskFullException(
                $"a new snapshot needs at least {bytes} bytes, and the disk has {_availableBytes} free, of which the "
                + $"node keeps {_reservedBytes} for its other files");
    }
}
