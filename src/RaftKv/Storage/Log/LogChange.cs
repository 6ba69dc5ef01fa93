using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>How writes of one group change which parts of the log the group needs.</summary>
internal struct LogChange
{
    /// <summary>The bytes of the new entries. An append always has some.</summary>
    public long EntryBytes { get; private set; }

    /// <summary>The first index whose earlier entry is replaced or dropped; <see langword="null"/>: none is.</summary>
    public LogIndex? ReplacedFrom { get; private set; }

    /// <summary>The last entry that is no longer needed.</summary>
    public LogIndex CompactThrough { get; private set; }

    /// <summary>Whether the last write deletes the group.</summary>
    public bool IsDeletion { get; private set; }

    /// <summary>Adds a write.</summary>
    public void Add(in StorageWrite write)
    {
        IsDeletion = write.Kind == StorageWriteKind.Reset && write.Snapshot == SnapshotId.None;
        if (write.Kind == StorageWriteKind.Append)
        {
            ReplaceFrom(write.Entries.Span[0].Index);
            foreach (ref readonly var entry in write.Entries.Span)
                EntryBytes += RecordCodec.EntryHeaderBytes + entry.Data.Length;
        }
        else if (write.Kind == StorageWriteKind.Compact)
        {
            CompactThrough = LogIndex.Max(CompactThrough, write.CompactThrough);
        }
        else if (write.Kind == StorageWriteKind.Reset)
        {
            ReplaceFrom(write.Snapshot.Index.Next);
            CompactThrough = LogIndex.Max(CompactThrough, write.Snapshot.Index);
        }
    }

    private void ReplaceFrom(LogIndex index) =>
        ReplacedFrom = ReplacedFrom is { } earlier ? LogIndex.Min(earlier, index) : index;
}
