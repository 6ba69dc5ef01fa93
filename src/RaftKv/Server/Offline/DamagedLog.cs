using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// The readable parts of a damaged log. The entries that follow a snapshot without a hole can be kept. The batches
/// behind a hole only tell what is lost.
/// </summary>
internal sealed class DamagedLog
{
    private readonly SnapshotId _snapshot;
    private readonly List<LogEntry> _entries = [];
    private long _lastBatch;
    private bool _hasHole;

    private DamagedLog(SnapshotId snapshot)
    {
        _snapshot = snapshot;
        HighestIndex = snapshot.Index;
        HighestTerm = snapshot.Term;
    }

    /// <summary>The entries that follow the snapshot without a hole.</summary>
    public IReadOnlyList<LogEntry> Entries => _entries;

    /// <summary>The last of those entries, or that of the snapshot.</summary>
    public LogIndex LastWhole => _entries.Count > 0 ? _entries[^1].Index : _snapshot.Index;

    /// <summary>The highest index in any readable part.</summary>
    public LogIndex HighestIndex { get; private set; }

    /// <summary>The highest term in any readable part.</summary>
    public Term HighestTerm { get; private set; }

    /// <summary>The last readable configuration after the snapshot, even behind a hole.</summary>
    public Configuration? LastMembers { get; private set; }

    /// <summary>Whether the log refers to a later snapshot than the given one.</summary>
    public bool NeedsLaterSnapshot { get; private set; }

    /// <summary>Whether a segment or a snapshot has another group than the first.</summary>
    public bool HasOtherGroups { get; private set; }

    /// <summary>Reads the log, and changes nothing.</summary>
    /// <param name="disk">The node's directory.</param>
    /// <param name="owner">The node.</param>
    /// <param name="snapshot">The newest snapshot of the first group.</param>
    /// <exception cref="IOException">The disk fails, or a segment belongs to another node or release.</exception>
    public static async Task<DamagedLog> ReadAsync(IDisk disk, StorageIdentity owner, SnapshotId snapshot)
    {
        var log = new DamagedLog(snapshot);
        foreach (var name in await disk.ListAsync())
        {
            if (SegmentHeader.TryParseName(name, out var sequence))
                log.AddSegment(await StorageInspection.ReadAsync(disk, name), name, sequence, owner);
            else if (SnapshotHeader.TryParseName(name, out var group, out _))
                log.HasOtherGroups |= group != GroupId.First;
        }

        return log;
    }

    private void AddSegment(byte[] segment, string name, long sequence, StorageIdentity owner)
    {
        if (segment.Length < SegmentHeader.SectorBytes || !SegmentHeader.IsIntact(segment))
            return;
        // The file may have lost its end.
        Array.Resize(ref segment, checked((int)SegmentHeader.FileLengthOf(segment)));
        var header = SegmentHeader.Decode(segment, name, sequence, owner, out var checksum);
        foreach (var (group, state) in header.Groups)
            Note(group, state.HardState.Term, state.Snapshot, state.LastIndex);
        foreach (var batch in StoredBatch.ReadSurviving(segment, header, checksum))
            AddBatch(batch.Header.Number, batch.Records.Span);
    }

    private void AddBatch(long number, ReadOnlySpan<byte> records)
    {
        // The batch that closes a segment has the same number as the first one of the next.
        if (records.IsEmpty)
            return;
        // A hole among the entries that the snapshot covers loses nothing.
        _hasHole |= number != _lastBatch + 1 && _entries.Count > 0;
        _lastBatch = number;
        while (RecordCodec.TryDecode(ref records, out var group, out var write))
        {
            Note(group, write.HardState.Term, write.Snapshot, LogIndex.Zero);
            foreach (var entry in write.Entries.Span)
                AddEntry(entry);
        }
    }

    private void AddEntry(LogEntry entry)
    {
        Note(GroupId.First, entry.Term, SnapshotId.None, entry.Index);
        if (entry.Index > _snapshot.Index && entry.Kind == EntryKind.Configuration
            && ConfigurationCodec.TryDecode(entry.Data.Span, out var members))
            LastMembers = members;
        if (_hasHole)
            return;
        // An entry replaces those from its index on.
        while (_entries.Count > 0 && _entries[^1].Index >= entry.Index)
            _entries.RemoveAt(_entries.Count - 1);
        // An entry of an earlier term is from a log that the snapshot has replaced.
        if (entry.Index == LastWhole.Next && entry.Term >= _snapshot.Term)
            _entries.Add(entry);
    }

    private void Note(GroupId group, Term term, SnapshotId snapshot, LogIndex index)
    {
        HasOtherGroups |= group != GroupId.First;
        NeedsLaterSnapshot |= snapshot.Index > _snapshot.Index;
        HighestIndex = LogIndex.Max(HighestIndex, index);
        if (term > HighestTerm)
            HighestTerm = term;
    }
}
