using System.Diagnostics.CodeAnalysis;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>A store starts from a whole state and later changes, and its disk is slow to return values.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The Clerk ends with its simulated world.")]
public sealed class SavedValuesTests
{
    private const int Keys = 300;
    private const int ValueBytes = 3_000;

    private static readonly TimeSpan _latency = TimeSpan.FromMinutes(10);

    private LabCluster _cluster = null!;
    private Clerk _clerk = null!;
    private long _firstRevision;

    private KvStateMachine Store => _cluster.Leader.StateMachine;

    private bool IsLoading => Store.State.Scratch!.Saved is not null;

    [Fact]
    public void A_start_serves_before_its_values_are_copied_and_then_needs_no_disk() => Rig.Run(async rig =>
    {
        await RestartAsync(rig, memoryBytes: long.MaxValue);

        await _clerk.ExecuteAsync(KvRequest.Put("new", "value"));
        Assert.True(Store.IsCold("1"));
        await LoadAsync(rig);

        rig.Host.DiskFaults.ValuesLatency = _latency;
        await RequireValuesAsync();
    });

    [Fact]
    public void Values_are_read_from_the_snapshot_until_they_are_copied() => Rig.Run(async rig =>
    {
        await RestartAsync(rig, memoryBytes: long.MaxValue);

        for (var key = 0; key < Keys; key++)
            Assert.Equal(ValueOf(key, isChanged: key % 3 == 0), Store.Query(KvRequest.Get($"{key}")).GetString());
        Assert.True(IsLoading);
    });

    [Fact]
    public void A_value_may_move_to_the_scratch_file_while_it_is_read_from_the_snapshot() => Rig.Run(async rig =>
    {
        await RestartAsync(rig, memoryBytes: long.MaxValue);
        var value = Store.State.Store.Find("1")!.Movable!;
        var load = value.LoadAsync(isKept: false);

        value.Read();
        var move = MovableBytes.MoveToDiskAsync(value.Space, [value]);

        Assert.Equal(ValueBytes, (await load)!.Value.Count);
        await move;
    });

    [Fact]
    public void A_replaced_snapshot_stays_and_counts_until_its_values_are_copied() => Rig.Run(async rig =>
    {
        await RestartAsync(rig, memoryBytes: long.MaxValue);
        // The snapshot below must not wait for the disk.
        for (var key = 0; key < Keys; key++)
            await _clerk.ExecuteAsync(KvRequest.Delete($"{key}"));
        await _clerk.ExecuteAsync(KvRequest.Put("new", "value"));
        await _clerk.ExecuteAsync(KvRequest.Put("new", "last"));
        await _clerk.ExecuteAsync(KvRequest.Compact(Store.Revision));
        await rig.SleepAsync(Rig.Moment);
        _cluster.Leader.Replica.Snapshots.TakeNow(mustBeFull: true);
        await rig.SleepAsync(Rig.Moment);

        Assert.Equal(3, SnapshotFiles(rig));
        Assert.True(_cluster.Leader.Replica.Disk.Share.SpareBytes > Keys * ValueBytes);
        await LoadAsync(rig);
        Assert.Equal(1, SnapshotFiles(rig));
    });

    [Fact]
    public void All_reads_give_up_while_the_disk_hangs_and_are_served_afterwards() => Rig.Run(async rig =>
    {
        await RestartAsync(rig, memoryBytes: long.MaxValue);

        var reads = Enumerable.Range(100, 10).Select(key => ExecuteAsync(KvRequest.Get($"{key}"))).ToArray();
        await rig.SleepAsync(_latency / 2);

        Assert.All(reads, read => Assert.True(read is { IsCompleted: true, Result.Status: not KvStatus.Ok }));
        await LoadAsync(rig);
        await RequireValuesAsync();
    });

    [Fact]
    public void A_compaction_while_a_watch_waits_for_the_disk_leaves_no_gap() => Rig.Run(async rig =>
    {
        await RestartAsync(rig, memoryBytes: 10 * ValueBytes, isSlow: false);
        var first = await _clerk.PutAsync("2new", "value");
        await _clerk.PutAsync("other", "outside the range");
        await _clerk.PutAsync("200", "its former value is on the disk");
        await _clerk.PutAsync("other", "last");
        rig.Host.DiskFaults.ValuesLatency = Rig.Moment * 20;

        var watch = ExecuteAsync(KvRequest.Watch(new KvScan { Prefix = "2" }, first, _latency));
        await rig.SleepAsync(Rig.Moment);
        Assert.False(watch.IsCompleted);
        await _clerk.ExecuteAsync(KvRequest.Compact(Store.Revision));

        var events = (await watch).Result.Events!;
        Assert.Equal([first], events.Changes.Select(change => change.Revision));
        Assert.InRange(events.Revision, first, first + 1);
    });

    [Fact]
    public void A_store_that_may_not_fit_its_memory_is_loaded_at_once() => Rig.Run(async rig =>
    {
        await RestartAsync(rig, memoryBytes: 2 * Keys * ValueBytes);

        Assert.False(IsLoading);
        await RequireValuesAsync();
    });

    [Fact]
    public void A_value_that_is_damaged_after_the_start_stops_the_member()
    {
        var fault = Record.Exception(() => Rig.Run(async rig =>
        {
            await RestartAsync(rig, memoryBytes: long.MaxValue);
            var files = ((SimStorage)rig.Host.Storage).Volume.Files.Values;
            files.MaxBy(file => file.Length)!.Write(Keys * ValueBytes / 2, new byte[2 * ValueBytes]);
            await LoadAsync(rig);
        }));

        Assert.Matches("snapshot-.*other bytes than were written", fault?.Message);
    }

    private static string ValueOf(int key, bool isChanged) => $"{key}".PadRight(ValueBytes, isChanged ? 'n' : 'o');

    private static int SnapshotFiles(Rig rig) => ((SimStorage)rig.Host.Storage).Volume.Files.Keys
        .Count(name => name.Contains(SnapshotHeader.Prefix, StringComparison.Ordinal));

    private Task<KvReply> ExecuteAsync(KvRequest read) =>
        _cluster.Leader.ExecuteAsync(LabCluster.Command(read) with { Consistency = ReadConsistency.Stale }).AsTask();

    private async Task RestartAsync(Rig rig, long memoryBytes, bool isSlow = true)
    {
        _cluster = new LabCluster(rig, 1)
        {
            Configure = options => options with
            {
                KeyValue = new() { ValueMemory = new(memoryBytes, ((SimStorage)rig.Host.Storage).CreateScratchFile) },
                Storage = options.Storage with { SnapshotChunkBytes = 4096 },
            },
        };
        await _cluster.StartAsync();
        _clerk = _cluster.NewClerk();
        await PutAndSaveAsync(rig, every: 1, isChanged: false);
        _firstRevision = Store.Revision;
        await PutAndSaveAsync(rig, every: 3, isChanged: true);
        await _cluster.StopAsync(1);
        Assert.Equal(2, SnapshotFiles(rig));
        rig.Host.DiskFaults.ValuesLatency = isSlow ? _latency : TimeSpan.Zero;
        await _cluster.StartAsync(1);
        await _cluster.SettleAsync();
    }

    private async Task PutAndSaveAsync(Rig rig, int every, bool isChanged)
    {
        for (var key = 0; key < Keys; key += every)
            await _clerk.ExecuteAsync(KvRequest.Put($"{key}", ValueOf(key, isChanged)));
        _cluster.Leader.Replica.Snapshots.TakeNow();
        await rig.SleepAsync(Rig.Moment);
    }

    private async Task LoadAsync(Rig rig)
    {
        rig.Host.DiskFaults.Repair();
        await rig.SleepAsync(_latency);
        Assert.False(IsLoading);
    }

    private async Task RequireValuesAsync()
    {
        for (var key = 0; key < Keys; key++)
        {
            var old = await _clerk.ExecuteAsync(KvRequest.Scan(KvScan.Of($"{key}") with { Revision = _firstRevision }));
            Assert.Equal(ValueOf(key, isChanged: false), old.Page!.Items.Single().GetString());
            Assert.Equal(ValueOf(key, key % 3 == 0), (await _clerk.ExecuteAsync(KvRequest.Get($"{key}"))).GetString());
        }
    }
}
