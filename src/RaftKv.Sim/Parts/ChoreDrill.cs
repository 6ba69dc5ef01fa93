using System.Diagnostics.Metrics;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Workload;
using RaftKv.Storage;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Watches the work that no client asks for, on a lone server: snapshots, compactions, and the ends of leases and
/// watches. Each must come when it is due and not before, and the metrics must count it.
/// </summary>
internal sealed class ChoreDrill(Rig rig)
{
    /// <summary>A server may put a chore off for this long, so that it wakes less often.</summary>
    private static readonly TimeSpan _slack = (LabCluster.ElectionTimeout / 3) + Rig.Moment;
    private static readonly TimeSpan _period = TimeSpan.FromMinutes(10);

    private readonly LabCluster _cluster = new(rig, 1);
    private readonly int _snapshotEntries = rig.Any(4, 7);
    private readonly int _snapshotBytes = rig.Any(700, int.MaxValue);
    private readonly int _trailingEntries = rig.Any(0, 3);
    private readonly int _trailingBytes = rig.Any(250, int.MaxValue);
    private readonly KvOptions _retention = rig.Any<KvOptions>(
        new(), new() { KeepHistoryFor = _period }, new() { KeepRevisions = 3, KeepRevisionsInterval = _period });

    private KvServer Server => _cluster.Servers[0];

    public async Task RunAsync()
    {
        _cluster.Configure = options => options with
        {
            KeyValue = _retention with { Limits = new() { SessionTimeout = TimeSpan.FromDays(1) } },
            Replica = options.Replica with
            {
                SnapshotEveryEntries = _snapshotEntries,
                SnapshotEveryBytes = _snapshotBytes,
                SnapshotLogPercent = 0,
                TrailingEntries = _trailingEntries,
                TrailingBytes = _trailingBytes,
            },
        };
        await _cluster.StartAsync(1);
        await rig.UntilAsync("the start of a lone server", () => Server.Replica.Applied.Value > 1, Rig.Moment);
        await rig.UntilAsync("the start of the history", () => Server.StateMachine.HasHistory, _slack);
        var life = await LifeFile.ReadAsync(_cluster.PlatformOf(1).Disk);
        rig.Require(life.Life != 0, "a server applies commands before it has stored the life of its cluster");
        await using var clerk = _cluster.NewClerk();
        await WriteAsync(clerk);
        await EndLeasesAndWatchesAsync(clerk);
        await EndLeaseUnderLoadAsync(clerk);
        await CompactAsync(clerk);
        await RestAsync();
        await _cluster.EndAsync(clerk);
    }

    private async Task WriteAsync(Clerk clerk)
    {
        const int Writes = 12;
        var raft = Server.Replica.Raft;
        while (raft.Snapshot.Index != raft.LastIndex)
            await PutAsync(clerk, 1);
        var before = ServerMetrics.Read(Server);
        var durations = new List<(string Name, double Seconds)>();
        using var meter = new KvServerMeter(Server);
        using var listener = Listen(meter, durations);
        var sizes = new List<int>();
        Server.StateMachine.Applied += (index, _, _) => sizes.Add(raft.Log[index].Data.Length);
        var uncutBytes = 0;
        for (var writes = 0; writes < Writes; writes++)
        {
            await PutAsync(clerk, rig.Any(1, 100, 400));
            // The manual counts 64 bytes for each entry beside its command.
            uncutBytes += sizes[^1] + 64;
            var isDue = raft.LastIndex.Value % _snapshotEntries == 0 || uncutBytes >= _snapshotBytes;
            rig.Equal($"whether entry {raft.LastIndex} gets a snapshot", raft.Snapshot.Index == raft.LastIndex, isDue);
            uncutBytes = isDue ? 0 : uncutBytes;
            var kept =
                Enumerable.Range(1, _trailingEntries).Count(last => sizes.TakeLast(last).Sum() <= _trailingBytes);
            if (isDue && sizes.Count >= _trailingEntries)
                rig.Equal("the number of trailing entries", raft.LastIndex - raft.Log.BaseIndex, (long)kept);
        }

        var after = ServerMetrics.Read(Server);
        rig.Equal("the counted puts", Growth("raftkv_operations_total put ok"), (long)Writes);
        var counted = after.Keys.Where(name => name.StartsWith("raftkv_operations_total", StringComparison.Ordinal));
        rig.Equal("all counted operations", counted.Sum(Growth), (long)Writes);
        rig.Equal("the failed proposals", Growth("etcd_server_proposals_failed_total"), 0L);
        rig.Between("the bytes of the log", Growth("etcd_disk_wal_write_bytes_total"), sizes.Sum(), 4096 * 2 * Writes);
        rig.Between(
            "those of snapshots",
            Growth("raftkv_snapshot_write_bytes_total"),
            after["raftkv_snapshot_bytes"],
            long.MaxValue);
        rig.Between("the timed proposals", Timed("raftkv_proposal_duration_seconds"), Writes, Writes);
        rig.Between("the timed flushes", Timed("etcd_disk_wal_fsync_duration_seconds"), Writes, 2 * Writes);
        rig.Between("those of snapshots", Timed("etcd_disk_backend_commit_duration_seconds"), 1, Writes);
        rig.Equal("the age of no flush", after["raftkv_disk_delay_seconds"], 0L);

        long Growth(string name) => after[name] - before[name];

        int Timed(string name) => durations.Count(
            each => each.Name == name && each.Seconds >= 0 && each.Seconds < Rig.Moment.TotalSeconds);
    }

    private MeterListener Listen(KvServerMeter meter, List<(string, double)> durations)
    {
        var listener = new MeterListener
        {
            InstrumentPublished = (instrument, own) =>
            {
                if (instrument.Meter != meter.Meter)
                    return;
                CheckDescription(instrument);
                own.EnableMeasurementEvents(instrument);
            },
        };
        listener.SetMeasurementEventCallback<double>(
            (instrument, value, _, _) => durations.Add((instrument.Name, value)));
        listener.Start();
        return listener;
    }

    /// <summary>An exporter appends a unit that the name lacks, and so would rename the series.</summary>
    private void CheckDescription(Instrument instrument)
    {
        var words = instrument.Name.Split('_');
        var unit = words.Contains("bytes") ? "By" : words.Contains("seconds") ? "s" : null;
        rig.Equal($"the unit of {instrument.Name}", instrument.Unit, unit);
        rig.Require(instrument.Description is [.., '.'], $"{instrument.Name} has no description");
    }

    private async Task PutAsync(Clerk clerk, int bytes)
    {
        await clerk.PutAsync("k", new byte[bytes]);
        await rig.SleepAsync(Rig.Moment);
    }

    private async Task EndLeasesAndWatchesAsync(Clerk clerk)
    {
        var time = TimeSpan.FromSeconds(rig.Any(1, 25, 55));
        await rig.SleepAsync(_slack * 2);
        await clerk.GrantLeaseAsync(time);
        await rig.SleepAsync(time - Rig.Moment);
        rig.Equal("the number of leases shortly before their end", Server.StateMachine.LeaseCount, 1);
        await rig.UntilAsync("the end of a lease", () => Server.StateMachine.LeaseCount == 0, _slack + Rig.Moment);

        await rig.SleepAsync(_slack * 2);
        var began = rig.Now;
        await Server.ExecuteAsync(LabCluster.Command(KvRequest.Watch(KvScan.Of("other"), 1, time)));
        rig.Between("the wait of a watch", rig.Now - began, time, time + _slack);
    }

    /// <summary>Steady writes must not put the chores off.</summary>
    private async Task EndLeaseUnderLoadAsync(Clerk clerk)
    {
        await clerk.GrantLeaseAsync(Rig.Moment);
        for (var writes = 0; writes < 3; writes++)
        {
            await PutAsync(clerk, 1);
            await rig.SleepAsync(_slack / 2);
        }

        rig.Equal("the number of leases on a busy server", Server.StateMachine.LeaseCount, 0);
    }

    private async Task CompactAsync(Clerk clerk)
    {
        var store = Server.StateMachine;
        var revision = await clerk.PutAsync("k", "v");
        await rig.SleepAsync(_period - Rig.Moment);
        rig.Require(store.OldestRevision < revision, "history is compacted early");
        // The server notes its revision ten times in a period.
        await rig.SleepAsync((_retention.KeepHistoryFor / 10) + (_slack * 2));
        var expected = _retention == new KvOptions() ? 1 : revision - _retention.KeepRevisions;
        rig.Equal("the oldest revision", store.OldestRevision, expected);
    }

    /// <summary>A lone server needs no heartbeats. Little may wake it.</summary>
    private async Task RestAsync()
    {
        var scheduler = rig.World.Scheduler;
        var events = scheduler.EventCount;
        var written = Server.Node.BytesWritten;
        await rig.SleepAsync(_period);
        var checksOfConnections = (long)(_period / Server.Node.Options.Rpc.StallTimeout);
        var most = checksOfConnections + 40;
        rig.Between("the number of events at rest", scheduler.EventCount - events, 1, most);
        rig.Equal("what an idle server has written", Server.Node.BytesWritten, written);
    }
}
