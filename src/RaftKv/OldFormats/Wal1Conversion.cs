using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>Converts a data directory with the log format RFKVWAL1 to today's format.</summary>
/// <remarks>
/// <para>
/// The snapshot is copied first. Then one new segment gets the term, the vote and all entries, under a temporary name.
/// Its rename to the next sequence number is the one step of the conversion. Before that step, the old files are
/// unchanged and their release can still use them. After it, they are only deleted.
/// </para>
/// <para>Entries and the content of the snapshot keep their bytes, so this works for any state machine.</para>
/// </remarks>
internal static class Wal1Conversion
{
    /// <summary>The entries are written in batches, so that they are not in memory twice.</summary>
    private const int BatchesPerSegment = 8;

    /// <summary>More than a batch needs for its header, the heads of its records and its padding.</summary>
    private const int BatchOverheadBytes = 128;

    /// <summary>Converts the directory, or finishes a conversion that a crash has interrupted.</summary>
    /// <param name="disk">The directory. Its names are durable, and it has no temporary files.</param>
    /// <param name="options">Sizes of files.</param>
    /// <param name="identity">The owner of the directory.</param>
    /// <param name="sequences">The numbers of all segments, in ascending order.</param>
    /// <exception cref="CorruptStorageException">Durable data is damaged or missing.</exception>
    /// <exception cref="ForeignStorageException">The directory belongs to another node.</exception>
    public static async Task ConvertAsync(
        IDisk disk, StorageOptions options, StorageIdentity identity, IReadOnlyList<long> sequences)
    {
        var old = new List<long>();
        while (old.Count < sequences.Count && await IsOldAsync(disk, sequences[old.Count]))
            old.Add(sequences[old.Count]);
        if (old.Count == sequences.Count)
        {
            var log = new Wal1Log(identity);
            await log.ReadAsync(disk, old);
            if (log.State.Snapshot != SnapshotId.None)
                await Wal1SnapshotFile.CopyAsync(disk, log.State.Snapshot, options.SnapshotChunkBytes);
            await WriteSegmentAsync(disk, options, identity, old[^1] + 1, log);
        }

        // The old files go only if the new log can be read. An old segment with a damaged magic fails here, too.
        var converted = (await disk.ListAsync())
            .Select(name => SegmentHeader.TryParseName(name, out var sequence) ? sequence : 0)
            .Where(sequence => sequence > old[^1]);
        (await new LogRecovery(disk, identity).RunAsync([.. converted])).Dispose();
        foreach (var sequence in old)
            await disk.DeleteAsync(SegmentHeader.FileName(sequence));
        await disk.FlushDirectoryAsync();
    }

    /// <summary>Deletes the old snapshots. Call this when a log of today's format has been opened.</summary>
    public static async Task DeleteSnapshotsAsync(IDisk disk, IReadOnlyList<string> names)
    {
        foreach (var name in names.Where(Wal1SnapshotFile.IsName))
            await disk.DeleteAsync(name);
    }

    private static async Task<bool> IsOldAsync(IDisk disk, long sequence)
    {
        using var file = await disk.OpenAsync(SegmentHeader.FileName(sequence));
        var magic = new byte[sizeof(ulong)];
        await file.ReadAsync(0, magic);
        return Wal1Log.IsSegment(magic);
    }

    private static async Task WriteSegmentAsync(
        IDisk disk, StorageOptions options, StorageIdentity identity, long sequence, Wal1Log log)
    {
        var appends = Appends(log.Entries, options.SegmentBytes / BatchesPerSegment).ToList();
        var bytes = SegmentHeader.SectorBytes + Batch.ClosingBytes + ((long)BatchOverheadBytes * appends.Count)
            + log.Entries.Sum(entry => (long)RecordCodec.EntryHeaderBytes + entry.Data.Length);
        var length = BatchHeader.Align(Math.Max(options.SegmentBytes, bytes));
        if (length > Array.MaxLength)
            throw new IOException(
                $"The log in the format RFKVWAL1 has {bytes} bytes of entries; at most {Array.MaxLength} can be "
                    + "converted. Let its release take a snapshot first. Nothing was lost.");

        // Entries cannot be appended below a snapshot, so the record that names the snapshot follows them.
        var (state, group) = (log.State, new GroupLog(GroupId.First));
        var before = appends.Count == 0 ? state : new(state.HardState, SnapshotId.None, log.Entries[0].Index.Previous);
        var header = new SegmentHeader(sequence, length, 0, 0, [(GroupId.First, before)]);
        var name = SegmentHeader.FileName(sequence);
        using var file = await disk.OpenAsync(name + TemporaryFiles.Suffix);
        file.SetLength(length);
        file.Write(0, header.Encode(identity, out var segmentChecksum));
        await file.FlushAsync();
        var writer = new SegmentWriter(file, length, segmentChecksum, header.Bytes);
        var (number, checksum) = (0, 0U);
        foreach (var append in appends)
        {
            var batch = new Batch();
            batch.Add(group, append);
            if (++number == appends.Count && state.Snapshot != SnapshotId.None)
                batch.Add(
                    group,
                    new(0, StorageWriteKind.Compact) { Snapshot = state.Snapshot, CompactThrough = before.LastIndex });
            checksum = writer.Append(batch, number, checksum);
            await writer.FlushAsync();
        }

        await disk.RenameAsync(name + TemporaryFiles.Suffix, name);
        await disk.FlushDirectoryAsync();
    }

    private static IEnumerable<StorageWrite> Appends(IReadOnlyList<LogEntry> log, int batchBytes)
    {
        var entries = log.ToArray();
        for (var (first, end) = (0, 0); first < entries.Length; first = end)
        {
            for (var bytes = 0L; end < entries.Length && bytes < batchBytes; end++)
                bytes += RecordCodec.EntryHeaderBytes + entries[end].Data.Length;
            yield return new StorageWrite(0, StorageWriteKind.Append) { Entries = entries.AsMemory(first..end) };
        }
    }
}
