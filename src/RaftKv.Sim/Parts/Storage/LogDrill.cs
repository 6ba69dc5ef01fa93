using System.IO.Hashing;
using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Gives the log any writes of many groups, and interrupts flushes and starts again and again. Each batch must be whole
/// or absent, what a start has shown must stay, and no file may outlive its last entry.
/// </summary>
internal sealed class LogDrill(Rig rig)
{
    private const int Batches = 40;

    private static readonly StorageOptions _options = new() { SegmentBytes = 4096 };

    private readonly LabDisk _disk = new(rig);
    private readonly List<GroupLog> _logs = [];

    /// <summary>The header of a file needs a second sector for nine groups.</summary>
    private Group[] _groups = [.. Enumerable.Repeat(new Group(), rig.Any(1, 1, 2, 9))];

    private WriteAheadLog _log = null!;

    private List<long> Segments =>
    [
        .. _disk.Files.Names.Select(name => SegmentHeader.TryParseName(name, out var sequence) ? sequence : 0)
            .Where(sequence => sequence > 0),
    ];

    public async Task RunAsync()
    {
        await OpenAsync();
        for (var batches = 0; batches < Batches; batches++)
        {
            Group[] before = [.. _groups];
            for (var writes = rig.Below(3); writes >= 0; writes--)
                Write(rig.Below(_groups.Length));
            if (await _disk.SurvivesAsync(rig.Any(1, 8, 50), FlushAsync))
                CheckFiles();
            else
                await RecoverAsync(before);
        }

        foreach (var (number, group) in _groups.Index().Where(each => each.Item.Last > LogIndex.Zero))
            Append(number, Compaction(group, group.Last, group.Last));
        await FlushAsync();
        rig.Equal("the number of files of a log without entries", Segments.Count, 1);
        rig.Equal("its bytes", _logs.Sum(log => log.EntryBytes), 0L);
    }

    private static StorageWrite Compaction(Group group, LogIndex index, LogIndex through)
    {
        var term = index == group.Snapshot.Index ? group.Snapshot.Term : group.Entries[^1].Term;
        return new(0, StorageWriteKind.Compact) { Snapshot = new(index, term), CompactThrough = through };
    }

    private void Write(int number)
    {
        var group = _groups[number];
        var term = group.Vote.Term;
        Append(number, (term == Term.Zero ? 0 : rig.Below(8)) switch
        {
            0 => new(0, StorageWriteKind.HardState) { HardState = new(term.Next, new NodeId(rig.Below(3))) },
            1 => new(0, StorageWriteKind.Reset) { Snapshot = new(group.Snapshot.Index + rig.Any(1, 5), term) },
            2 or 3 when group.Last > LogIndex.Zero => Compaction(group, group.Last, group.Last + -rig.Below(2)),
            _ => new(0, StorageWriteKind.Append) { Entries = DrawEntries(group) },
        });
    }

    private LogEntry[] DrawEntries(Group group)
    {
        var previous = LogIndex.Max(group.Snapshot.Index, group.Last + -rig.Any(0, 0, 1, 4));
        var data = new byte[rig.OneIn(20) ? _options.SegmentBytes : rig.Below(rig.Any(8, 900))];
        Array.Fill(data, (byte)(1 + rig.Below(byte.MaxValue)));
        var indexes = Enumerable.Range(1, rig.Any(1, 2)).Select(distance => previous + distance);
        return [.. indexes.Select(index => new LogEntry(index, group.Vote.Term, EntryKind.Command, data))];
    }

    private void Append(int number, StorageWrite write)
    {
        _log.Append(_logs[number], write);
        _groups[number] = _groups[number].After(write);
    }

    private async Task FlushAsync()
    {
        await _log.FlushAsync();
        if (_log.NeedsMaintenance)
            await _log.MaintainAsync();
    }

    private void CheckFiles()
    {
        var files = _disk.Files;
        var segments = Segments;
        var newest = SegmentHeader.FileName(segments[^1]);
        var blanks = files.Names.Count - segments.Count;
        var isHalfFull = DataFiles.LastBatchIn(newest, files.Read(newest)).End > files.LengthOf(newest) / 2;
        rig.Between("the number of prepared files", blanks, isHalfFull ? 1 : 0, 1);
        rig.Equal("the number of open files", _disk.Disk.OpenFiles, 1 + blanks);
        rig.Require(!_log.NeedsMaintenance, "the log's maintenance never ends");
        foreach (var (log, group) in _logs.Zip(_groups))
        {
            var bytes = group.Entries.Sum(entry => entry.Data.Length + RecordCodec.EntryHeaderBytes);
            rig.Between($"the bytes of {log.Id}", log.EntryBytes, bytes, _disk.Volume.UsedBytes);
        }
    }

    private async Task RecoverAsync(Group[] before)
    {
        Group[] found = [];
        while (!await _disk.SurvivesAsync(8 + (3 * Segments.Count), async () => found = await OpenAsync()))
            continue;
        if (string.Concat<Group>(found) == string.Concat<Group>(before))
            _groups = before;
        rig.Same("the log after a crash", found, _groups);
        if (rig.OneIn(2))
            return;

        _disk.Restart(losesPower: true);
        rig.Same("the log after a further power loss", await OpenAsync(), _groups);
    }

    private async Task<Group[]> OpenAsync()
    {
        await TemporaryFiles.DeleteAsync(_disk.Disk, _disk.Files.Names);
        await _disk.Disk.FlushDirectoryAsync();
        (_log, var replays) = await WriteAheadLog.OpenAsync(_disk.Disk, _options, new("c", new NodeId(1)), Segments);
        var found = Enumerable.Range(0, _groups.Length).Select(number => new GroupId(number))
            .Select(id => replays.GetValueOrDefault(id) ?? new LogReplay(_log.Add(id))).ToList();
        _logs.Clear();
        _logs.AddRange(found.Select(replay => replay.Log));
        RequireCleanTail();
        return [.. found.Select(Group.Of)];
    }

    /// <summary>Bytes that only the cache has lost would make the next torn write look like damage.</summary>
    private void RequireCleanTail()
    {
        var name = SegmentHeader.FileName(Segments[^1]);
        var cached = _disk.Files.Read(name);
        var durable = new byte[cached.Length];
        _disk.Volume.Files[name].AfterPowerLoss(rig.Choose).Read(0, durable);
        var end = Math.Max(SegmentHeader.LengthOf(cached), DataFiles.LastBatchIn(name, cached).End);
        rig.Require(!durable.AsSpan(end).ContainsAnyExcept((byte)0), $"a start leaves bytes after {end} of {name}");
    }

    /// <summary>What a start must find of one group.</summary>
    private sealed record Group(HardState Vote = default, SnapshotId Snapshot = default)
    {
        public LogEntry[] Entries { get; init; } = [];

        public LogIndex Last => Entries is [.., var last] ? last.Index : Snapshot.Index;

        public static Group Of(LogReplay replay) =>
            new(replay.Log.Durable.HardState, replay.Log.Durable.Snapshot) { Entries = [.. replay.Entries] };

        public Group After(StorageWrite write) => write.Kind switch
        {
            StorageWriteKind.HardState => this with { Vote = write.HardState },
            StorageWriteKind.Reset => new Group(Vote, write.Snapshot),
            StorageWriteKind.Compact => new Group(Vote, write.Snapshot)
            {
                Entries = [.. Entries.Where(entry => entry.Index > write.CompactThrough)],
            },
            _ => this with
            {
                Entries = [.. Entries.Where(old => old.Index < write.Entries.Span[0].Index), .. write.Entries.Span],
            },
        };

        public override string ToString() => $"({Vote}, {Snapshot},{string.Concat(Entries.Select(TextOf))})";

        private static string TextOf(LogEntry entry) =>
            $" {entry.Index}/{entry.Term}#{XxHash32.HashToUInt32(entry.Data.Span):x}";
    }
}
