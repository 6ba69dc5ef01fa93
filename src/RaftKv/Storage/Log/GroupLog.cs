using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>The part of a <see cref="WriteAheadLog"/> that belongs to one group, without its entries.</summary>
internal sealed class GroupLog(GroupId id)
{
    /// <summary>The segments with entries that the group still needs, oldest first.</summary>
    private readonly List<Part> _parts = [];
    private LogChange _added;
    private (LogSummary Summary, LogChange Change) _flushing;

    /// <summary>The group.</summary>
    public GroupId Id => id;

    /// <summary>The state after all writes.</summary>
    public LogSummary Appended { get; private set; }

    /// <summary>The state of the durable log.</summary>
    public LogSummary Durable { get; private set; }

    /// <summary>Whether the group has a durable record.</summary>
    public bool Exists { get; private set; }

    /// <summary>Whether the batch that is being filled has records of this group.</summary>
    public bool IsInBatch { get; private set; }

    /// <summary>The bytes of the entries that the group still needs, rounded up.</summary>
    public long EntryBytes { get; private set; }

    /// <summary>The oldest segment that the group needs; 0 if it needs none.</summary>
    public long OldestSegment => _parts.Count == 0 ? 0 : _parts[0].Segment;

    /// <summary>
    /// Called when this group must write its entries again, because they keep old segments that are mostly obsolete.
    /// </summary>
    public Action? MoveWanted { get; set; }

    /// <summary>Records a write to the batch that is being filled.</summary>
    public void Append(in StorageWrite write)
    {
        Appended = Appended.After(write);
        _added.Add(write);
        IsInBatch = true;
    }

    /// <summary>The batch is complete and is being flushed.</summary>
    public void Flushing()
    {
        _flushing = (Appended, _added);
        _added = default;
        IsInBatch = false;
    }

    /// <summary>The batch is durable in a segment.</summary>
    public void Flushed(SegmentList segments)
    {
        (Durable, Exists) = (_flushing.Summary, !_flushing.Change.IsDeletion);
        Apply(_flushing.Change, segments);
    }

    /// <summary>The group had this state when the log's first segment began.</summary>
    public void Recovered(LogSummary summary) => (Appended, Durable, Exists) = (summary, summary, true);

    private void Apply(in LogChange change, SegmentList segments)
    {
        if (change.ReplacedFrom is { } first)
        {
            while (_parts.Count > 1 && _parts[^2].Last >= first.Previous)
                Remove(_parts.Count - 1, segments);
            if (_parts.Count > 0 && _parts[^1].Last >= first)
                _parts[^1] = _parts[^1] with { Last = first.Previous };
        }

        if (change.EntryBytes > 0)
        {
            if (OldestSegment == 0 || _parts[^1].Segment != segments.Newest)
            {
                _parts.Add(new Part(segments.Newest, default, 0));
                segments.AddUser(segments.Newest);
            }

            _parts[^1] = new Part(segments.Newest, Durable.LastIndex, _parts[^1].Bytes + change.EntryBytes);
            EntryBytes += change.EntryBytes;
        }

        while (_parts.Count > 0 && _parts[0].Last <= change.CompactThrough)
            Remove(0, segments);
    }

    private void Remove(int part, SegmentList segments)
    {
        segments.RemoveUser(_parts[part].Segment);
        EntryBytes -= _parts[part].Bytes;
        _parts.RemoveAt(part);
    }

    /// <summary>The entries in one segment.</summary>
    /// <param name="Segment">The segment.</param>
    /// <param name="Last">The last entry there that is still needed.</param>
    /// <param name="Bytes">The bytes of all entries that were written there.</param>
    private readonly record struct Part(long Segment, LogIndex Last, long Bytes);
}
