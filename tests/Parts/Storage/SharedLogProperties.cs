using FsCheck.Xunit;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>Gives the log any writes of many groups, and interrupts its flushes and its starts.</summary>
public sealed class SharedLogProperties
{
    /// <summary>The header of a file needs a second sector for nine groups.</summary>
    private const int MostGroups = 9;

    public enum Kind { Vote, Append, AppendLong, Replace, Compact, Reset }

    public enum Fault { Crash, FailedFlush, FailedWrite, FailedRename }

    [Property(EndSize = 60)]
    public void Each_batch_is_whole_or_absent_and_what_a_start_has_shown_stays(byte groups, Life[] lives)
    {
        var log = new ModelledLog(1 + (groups % MostGroups));
        var faults = log.Bench.Volume.Faults;
        faults.MeanLatency = Rig.Ms(1);
        foreach (var life in lives)
        {
            Action? fail = life.Fault switch
            {
                Fault.FailedFlush => () => faults.NextFlushFails = true,
                Fault.FailedWrite => () => faults.NextWriteFails = true,
                Fault.FailedRename => () => faults.NextNameOperationFails = true,
                _ => null,
            };
            log.Bench.Run(disk => log.LiveAsync(disk, life.Writes), life.Operations / 6, fail);
            faults.Repair();
            if (life.LosesPower)
                log.Bench.Volume.LosePower(log.Bench.Latencies);
        }

        Assert.True(log.Bench.Run(disk => log.LiveAsync(disk, [])));
    }

    [Property]
    public void No_file_outlives_its_last_entry(byte groups, Write[] writes)
    {
        var log = new ModelledLog(1 + (groups % MostGroups));
        var compactions = Enumerable.Range(0, MostGroups)
            .Select(group => new Write(Kind.Compact, (byte)group, Size: 0, EndsBatch: true));

        Assert.True(log.Bench.Run(disk => log.LiveAsync(disk, [.. writes, .. compactions])));

        Assert.Single(log.Segments);
    }

    public sealed record Write(Kind Kind, byte Group, byte Size, bool EndsBatch);

    public sealed record Life(Write[] Writes, byte Operations, Fault Fault, bool LosesPower);

    private sealed class ModelledLog(int groups)
    {
        private Group[] _durable = [.. Enumerable.Repeat(new Group(default, default, []), groups)];
        private Group[] _inFlight = [];

        public StorageBench Bench { get; } = new();

        public List<long> Segments =>
        [
            .. Bench.Files.Names.Select(name => SegmentHeader.TryParseName(name, out var sequence) ? sequence : 0)
                .Where(sequence => sequence > 0),
        ];

        public async Task LiveAsync(SimDisk disk, Write[] writes)
        {
            await TemporaryFiles.DeleteAsync(disk, Bench.Files.Names);
            await disk.FlushDirectoryAsync();
            var (log, found) = await WriteAheadLog.OpenAsync(disk, Bench.Options, StorageBench.Identity, Segments);
            var replays = Enumerable.Range(0, groups).Select(number => new GroupId(number))
                .Select(id => found.GetValueOrDefault(id) ?? new LogReplay(log.Add(id))).ToList();
            Group[] written = [.. replays.Select(Group.Of)];
            if (string.Concat<Group>(written) != string.Concat<Group>(_inFlight))
                Assert.Equal(string.Concat<Group>(_durable), string.Concat<Group>(written));
            _durable = _inFlight = [.. written];
            AssertCleanTail();

            foreach (var write in writes)
            {
                var number = write.Group % groups;
                var record = written[number].RecordFor(write);
                log.Append(replays[number].Log, record);
                written[number] = written[number].After(record);
                if (write.EndsBatch)
                    await FlushAsync(log, disk, written);
            }
        }

        private async Task FlushAsync(WriteAheadLog log, SimDisk disk, Group[] written)
        {
            _inFlight = [.. written];
            await log.FlushAsync();
            _durable = _inFlight;
            if (log.NeedsMaintenance)
                await log.MaintainAsync();
            Assert.False(log.NeedsMaintenance);
            var prepared = Bench.Files.Names.Count - Segments.Count;
            Assert.InRange(prepared, 0, 1);
            Assert.Equal(1 + prepared, disk.OpenFiles);
        }

        /// <summary>Bytes that only the cache has lost would make the next torn write look like damage.</summary>
        private void AssertCleanTail()
        {
            var name = SegmentHeader.FileName(Segments[^1]);
            var cached = Bench.Files.Read(name);
            var durable = new byte[cached.Length];
            Bench.Volume.Files[name].AfterPowerLoss(Bench.Latencies).Read(0, durable);
            var end = Math.Max(SegmentHeader.LengthOf(cached), DataFiles.LastBatchIn(name, cached).End);
            Assert.Equal(-1, durable.AsSpan(end).IndexOfAnyExcept((byte)0));
        }
    }

    /// <summary>What a start must find of one group.</summary>
    private sealed record Group(HardState Vote, SnapshotId Snapshot, LogEntry[] Entries)
    {
        private SnapshotId Last => Entries is [.., var last] ? new(last.Index, last.Term) : Snapshot;

        public static Group Of(LogReplay replay) =>
            new(replay.Log.Durable.HardState, replay.Log.Durable.Snapshot, [.. replay.Entries]);

        public StorageWrite RecordFor(Write write) => (Vote.Term == Term.Zero ? Kind.Vote : write.Kind) switch
        {
            Kind.Append => Append(Last.Index, write.Size),
            Kind.AppendLong => Append(Last.Index, 20 * write.Size),
            Kind.Replace => Append(LogIndex.Max(Snapshot.Index, Last.Index + -(write.Size % 5)), write.Size),
            Kind.Reset => new(0, StorageWriteKind.Reset) { Snapshot = new(Snapshot.Index + 2, Vote.Term) },
            Kind.Compact when Last.Index > LogIndex.Zero =>
                new(0, StorageWriteKind.Compact) { Snapshot = Last, CompactThrough = Last.Index + -(write.Size % 2) },
            _ => new(0, StorageWriteKind.HardState) { HardState = new(Vote.Term.Next, new NodeId(write.Size)) },
        };

        public Group After(StorageWrite write) => write.Kind switch
        {
            StorageWriteKind.HardState => this with { Vote = write.HardState },
            StorageWriteKind.Reset => new(Vote, write.Snapshot, []),
            StorageWriteKind.Compact =>
                new(Vote, write.Snapshot, [.. Entries.Where(entry => entry.Index > write.CompactThrough)]),
            _ => this with
            {
                Entries = [.. Entries.Where(old => old.Index < write.Entries.Span[0].Index), .. write.Entries.Span],
            },
        };

        public override string ToString() => $"({Vote}, {Snapshot},{string.Concat(Entries.Select(TextOf))})";

        private static string TextOf(LogEntry entry) =>
            $" {entry.Index}/{entry.Term}#{Crc32C.Append(0, entry.Data.Span):x}";

        private StorageWrite Append(LogIndex previous, int bytes) => new(0, StorageWriteKind.Append)
        {
            Entries = new[] { StorageBench.Entry(previous.Next.Value, Vote.Term, bytes) },
        };
    }
}
