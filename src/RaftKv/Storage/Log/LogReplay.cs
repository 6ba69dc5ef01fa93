using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>Rebuilds the log of one group from its writes on disk.</summary>
internal sealed class LogReplay(GroupLog log)
{
    private List<LogEntry> _entries = [];

    /// <summary>Continues with the entries of a group that was closed.</summary>
    public LogReplay(GroupLog log, IEnumerable<LogEntry> entries)
        : this(log) => _entries.AddRange(entries);

    /// <summary>The group's log without the entries.</summary>
    public GroupLog Log => log;

    /// <summary>The remaining entries in index order.</summary>
    public IReadOnlyList<LogEntry> Entries => _entries;

    /// <summary>Applies a record in the newest segment.</summary>
    /// <returns>The problem with the record; <see langword="null"/> if there is none.</returns>
    public string? Apply(in StorageWrite write, SegmentList segments)
    {
        if (log.Appended.Objection(write) is { } objection)
            return $"{log.Id}: {objection}";
        log.Append(write);
        log.Flushing();
        log.Flushed(segments);
        switch (write.Kind)
        {
            case StorageWriteKind.Append:
                RemoveFrom(write.Entries.Span[0].Index);
                _entries.AddRange(write.Entries.Span);
                break;
            case StorageWriteKind.Reset:
                _entries = [];
                break;
            case StorageWriteKind.Compact:
                _entries.RemoveRange(0, CountThrough(write.CompactThrough));
                break;
        }

        return null;
    }

    /// <summary>The entries that are missing after the snapshot, as text; <see langword="null"/> if none are.</summary>
    public string? Gap()
    {
        var (snapshot, last) = (log.Durable.Snapshot, log.Durable.LastIndex);
        if (_entries.Count == 0)
            return last == snapshot.Index ? null : $"entries {snapshot.Index.Next} to {last} of {log.Id} are missing";
        if (_entries[0].Index > snapshot.Index.Next)
            return $"entries {snapshot.Index.Next} to {_entries[0].Index.Previous} of {log.Id} are missing";
        var covered = CountThrough(snapshot.Index);
        return covered > 0 && _entries[covered - 1].Term != snapshot.Term
            ? $"entry {snapshot.Index} of {log.Id} has term {_entries[covered - 1].Term}, its snapshot {snapshot.Term}"
            : null;
    }

    private void RemoveFrom(LogIndex index)
    {
        var kept = CountThrough(index.Previous);
        _entries.RemoveRange(kept, _entries.Count - kept);
    }

    private int CountThrough(LogIndex index) =>
        _entries.Count == 0 ? 0 : (int)Math.Clamp(index - _entries[0].Index + 1, 0, _entries.Count);
}
