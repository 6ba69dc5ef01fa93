using System.Diagnostics.CodeAnalysis;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>Deleted data gives its disk back. The store has 100 values, all of them in its scratch file.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The Clerk ends with its simulated world.")]
public sealed class DiskReclaimerTests
{
    private const int ValueBytes = 4096;
    private const int NoSpace = 28;

    private readonly Dictionary<long, byte> _scratch = [];
    private KvServer _server = null!;
    private Clerk _clerk = null!;
    private long _freeBytes = long.MaxValue;
    private bool _failsToCreateFiles;

    [Fact]
    public void A_store_that_has_lost_most_of_its_data_shrinks_by_itself() => Rig.Run(async rig =>
    {
        await FillAsync(rig);

        await KeepOnlyAsync(key => key % 10 == 0);
        await rig.SleepAsync(Rig.Moment);

        await RequireValuesAsync(rig, 10);
    });

    [Fact]
    public void A_store_that_had_no_room_to_shrink_does_so_at_its_next_start() => Rig.Run(async rig =>
    {
        await FillAsync(rig);
        _freeBytes = 0;
        await KeepOnlyAsync(key => key % 10 == 0);
        await rig.SleepAsync(Rig.Moment);
        _server.Replica.Snapshots.TakeNow();
        await rig.SleepAsync(Rig.Moment);
        _server.Dispose();
        Assert.True(FileBytes(rig) > 100 * ValueBytes);

        _freeBytes = long.MaxValue;
        await StartAsync(rig);

        await rig.UntilAsync(() => FileBytes(rig) < 20 * ValueBytes, LabCluster.ElectionTimeout * 5);
    });

    [Fact]
    public void A_smaller_part_comes_back_on_request_even_after_an_abandoned_backup() => Rig.Run(async rig =>
    {
        await FillAsync(rig);
        await _server.Replica.Backups.ReadAsync(new(_server.Replica.Raft.Snapshot, 0));
        await KeepOnlyAsync(key => key >= 30);
        await rig.SleepAsync(TimeSpan.FromMinutes(2));
        Assert.True(FileBytes(rig) > 100 * ValueBytes);

        Assert.Null(await _server.Disk.ReclaimAsync());

        await RequireValuesAsync(rig, 70);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_idle_store_shrinks_when_a_backup_of_its_old_data_ends(bool isAbandoned) => Rig.Run(async rig =>
    {
        await FillAsync(rig);
        var snapshots = _server.Replica.Snapshots;
        var piece = (await _server.Replica.Backups.ReadAsync(new(snapshots.InForce, 0)))!.Value;
        await KeepOnlyAsync(key => key % 10 == 0);
        await rig.SleepAsync(Rig.Moment);
        Assert.True(FileBytes(rig) > 100 * ValueBytes);

        var backups = _server.Replica.Backups;
        while (!isAbandoned && piece.Offset + piece.Data.Length < piece.TotalBytes)
            piece = (await backups.ReadAsync(new(piece.Snapshot, piece.Offset + piece.Data.Length)))!.Value;
        await rig.SleepAsync(isAbandoned ? TimeSpan.FromMinutes(2) : LabCluster.ElectionTimeout);

        await RequireValuesAsync(rig, 10);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Without_room_a_request_fails_and_the_server_goes_on(bool isKnownBefore) => Rig.Run(async rig =>
    {
        await FillAsync(rig);
        await KeepOnlyAsync(key => key >= 5);
        await rig.SleepAsync(Rig.Moment);
        _freeBytes = isKnownBefore ? ValueBytes : long.MaxValue;
        _failsToCreateFiles = !isKnownBefore;

        Assert.NotNull(await _server.Disk.ReclaimAsync());

        _failsToCreateFiles = false;
        _freeBytes = long.MaxValue;
        await _server.Node.Files.Account.MeasureAsync();
        await _clerk.ExecuteAsync(KvRequest.Put("later", "v"));
        _server.Replica.Snapshots.TakeNow();
        await rig.SleepAsync(Rig.Moment);
        var hash = _server.StateMachine.StateHash;
        _server.Dispose();
        await StartAsync(rig);
        Assert.Equal(hash, _server.StateMachine.StateHash);
    });

    private static long FileBytes(Rig rig) => ((SimStorage)rig.Host.Storage).Volume.UsedBytes;

    private async Task StartAsync(Rig rig)
    {
        var options = new LabCluster(rig, 1).OptionsOf(1);
        options = options with
        {
            Replica = options.Replica with { TrailingEntries = 0 },
            Storage = options.Storage with { SnapshotChunkBytes = ValueBytes },
            KeyValue = new KvOptions
            {
                Sizes = new() { ShrunkBytes = ValueBytes, HistoryBlockBytes = ValueBytes, FewChangedBytes = 1 << 20 },
                ValueMemory = new ValueMemory(0, () => new SparseFile(_scratch)),
            },
        };
        _server = await KvServer.StartAsync(options, rig.Platform with
        {
            Disk = new Subdirectory(rig.Platform.Disk, "n1", OpenFileAsync),
            FreeDiskBytes = () => new(_freeBytes),
        });
        _clerk = new Clerk(rig.Platform, new() { ClusterId = options.ClusterId, Endpoints = [options.Address] });

        Task OpenFileAsync() => _failsToCreateFiles ? throw new IOException("full", NoSpace) : Task.CompletedTask;
    }

    private async Task FillAsync(Rig rig)
    {
        await StartAsync(rig);
        await rig.UntilAsync(() => _server.StateMachine.HasHistory, LabCluster.ElectionTimeout * 5);
        for (var key = 0; key < 100; key++)
            await _clerk.ExecuteAsync(KvRequest.Put($"{key}", new string('v', ValueBytes)));
        _server.Replica.Snapshots.TakeNow();
        await rig.SleepAsync(Rig.Moment);
    }

    private async Task KeepOnlyAsync(Func<int, bool> stays)
    {
        foreach (var key in Enumerable.Range(0, 100).Where(key => !stays(key)))
            await _clerk.ExecuteAsync(KvRequest.Delete($"{key}"));
        await _clerk.ExecuteAsync(KvRequest.Compact(_server.StateMachine.Revision));
    }

    private async Task RequireValuesAsync(Rig rig, int count)
    {
        Assert.InRange(FileBytes(rig) / ValueBytes, count, count + 6);
        Assert.InRange(_scratch.Count / ValueBytes, count, count + 3);
        var items = (await _clerk.ExecuteAsync(KvRequest.Scan(new KvScan()))).Page!.Items;
        Assert.Equal(Enumerable.Repeat(new string('v', ValueBytes), count), items.Select(item => item.GetString()));
    }

    private sealed class SparseFile(Dictionary<long, byte> bytes) : IScratchFile
    {
        public void Read(long offset, Span<byte> destination)
        {
            foreach (ref var each in destination)
                each = bytes[offset++];
        }

        public void Write(long offset, ReadOnlySpan<byte> data)
        {
            foreach (var each in data)
                bytes[offset++] = each;
        }

        public void Discard(long offset, long length)
        {
            for (var at = offset; at < offset + length; at++)
                bytes.Remove(at);
        }

        public void Dispose() => bytes.Clear();
    }
}
