using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Startup;

/// <summary>Counts the commands that a start would replay. Unlike the recovery of the log, it never writes.</summary>
internal sealed class UnsavedCommands
{
    private readonly Func<LogEntry, bool> _counts;
    private readonly SortedDictionary<GroupId, Group> _groups = [];

    private UnsavedCommands(Func<LogEntry, bool> counts) => _counts = counts;

    public int Count => _groups.Values.Sum(group => group.Commands.Count(index => index > group.Snapshot));

    /// <summary>The sum of the groups' last indexes.</summary>
    public long Entries => _groups.Values.Sum(group => group.Last.Value);

    /// <summary>Whether the log has a format that this cannot read without its conversion.</summary>
    public bool IsUnknown { get; private set; }

    /// <param name="disk">The directory.</param>
    /// <param name="counts">Whether an entry runs the user's code.</param>
    public static async Task<UnsavedCommands> ReadAsync(IDisk disk, Func<LogEntry, bool> counts)
    {
        var commands = new UnsavedCommands(counts);
        foreach (var name in await disk.ListAsync())
        {
            if (SegmentHeader.TryParseName(name, out var sequence))
                commands.Read(name, sequence, await StorageInspection.ReadAsync(disk, name));
        }

        return commands;
    }

    private void Read(string name, long sequence, byte[] bytes)
    {
        if (Wal1Log.IsSegment(bytes))
        {
            IsUnknown = true;
            return;
        }

        try
        {
            var owner = SegmentHeader.OwnerOf(bytes, name);
            var header = SegmentHeader.Decode(bytes, name, sequence, owner, out var checksum);
            foreach (var (id, state) in header.Groups)
                (GroupOf(id).Snapshot, GroupOf(id).Last) = (state.Snapshot.Index, state.LastIndex);
            foreach (var batch in StoredBatch.ReadAll(bytes, header, checksum))
                Apply(batch.Records.Span);
        }
        catch (CorruptStorageException)
        {
            // The start reports the damage, and nothing replays what cannot be read.
        }
    }

    private void Apply(ReadOnlySpan<byte> records)
    {
        while (RecordCodec.TryDecode(ref records, out var id, out var write))
        {
            var group = GroupOf(id);
            if (write.Kind == StorageWriteKind.Append)
            {
                foreach (var entry in write.Entries.Span)
                {
                    group.EndAt(entry.Index.Previous);
                    group.Last = entry.Index;
                    if (_counts(entry))
                        group.Commands.Push(entry.Index);
                }
            }
            else if (write.Kind is StorageWriteKind.Compact or StorageWriteKind.Reset)
            {
                group.Snapshot = write.Snapshot.Index;
                if (write.Kind == StorageWriteKind.Reset)
                    group.EndAt(group.Snapshot);
            }
        }
    }

    private Group GroupOf(GroupId id) => _groups.TryGetValue(id, out var group) ? group : _groups[id] = new Group();

    private sealed class Group
    {
        public LogIndex Snapshot { get; set; }

        public LogIndex Last { get; set; }

        public Stack<LogIndex> Commands { get; } = [];

        public void EndAt(LogIndex last)
        {
            Last = last;
            while (Commands.TryPeek(out var index) && index > last)
                Commands.Pop();
        }
    }
}
