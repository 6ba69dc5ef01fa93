using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// Creates the <see cref="BlankSegment"/>s of a log. On a tight disk they are shorter, and on a full one the log waits,
/// as it does for a disk that hangs. Nothing is lost by that, because no batch has been written yet.
/// </summary>
internal sealed class BlankSegments(IDisk disk, StorageOptions options, DiskAccount account)
{
    /// <summary>After a blank has found no room, the next one has this part of its length.</summary>
    private const int ShorterPart = 8;

    private int _count;

    /// <summary>Whether a whole segment takes no room that a snapshot needs.</summary>
    public bool FitWhole => account.IsAmple || account.Balance.FitsWholeSegment;

    /// <summary>Creates a blank that a batch needs now.</summary>
    /// <param name="leastBytes">The length that the batch needs.</param>
    /// <exception cref="IOException">The disk has failed. Or it is full, and nobody would end the wait.</exception>
    public async Task<BlankSegment> CreateAsync(long leastBytes)
    {
        var length = WantedBytes();
        while (true)
        {
            length = BatchHeader.Align(Math.Max(length, leastBytes));
            var isLeast = length == BatchHeader.Align(leastBytes);
            if (await TryCreateAsync(length, isLastResort: isLeast) is { } blank)
                return blank;
            if (isLeast)
                await account.WaitForRoundAsync();
            length = isLeast ? WantedBytes() : length / ShorterPart;
        }
    }

    /// <summary>Creates a blank if the disk has room.</summary>
    /// <param name="length">Its length.</param>
    /// <param name="isLastResort">Whether to try although the account knows of no room. Its figure may be old.</param>
    public async Task<BlankSegment?> TryCreateAsync(long length, bool isLastResort = false)
    {
        var hasRoom = await account.TryMakeRoomAsync(DiskUse.Log, length) && account.TryTake(DiskUse.Log, length);
        if (!hasRoom && !isLastResort)
            return null;
        var name = $"{BlankSegment.Prefix}.{++_count}{TemporaryFiles.Suffix}";
        try
        {
            return await FillAsync(name, length, takenBytes: hasRoom ? length : 0);
        }
        catch (IOException failure) when (account.HasRounds && DiskFullException.IsCauseOf(failure))
        {
            await account.FreeAsync(disk.DeleteAsync(name));
            return null;
        }
    }

    /// <summary>Filling takes several writes, and the account must keep the space for those that are to come.</summary>
    private async Task<BlankSegment> FillAsync(string name, long length, long takenBytes)
    {
        var unwrittenBytes = 0L;
        NoteWritten(0);
        try
        {
            return await BlankSegment.CreateAsync(disk, name, length, options.Sizes.UnflushedBytes, NoteWritten);
        }
        finally
        {
            NoteWritten(length);
        }

        void NoteWritten(long bytes)
        {
            account.UnwrittenLogBytes -= unwrittenBytes;
            unwrittenBytes = Math.Max(0, takenBytes - bytes);
            account.UnwrittenLogBytes += unwrittenBytes;
        }
    }

    private long WantedBytes() => FitWhole ? options.SegmentBytes : account.Balance.UnitBytes / 2;
}
