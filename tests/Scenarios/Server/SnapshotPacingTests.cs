using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>Clients write faster than a whole snapshot makes room in the log. All slow down, and none stalls.</summary>
public sealed class SnapshotPacingTests
{
    private const int Writers = 16;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void No_write_waits_for_more_than_a_tenth_of_a_long_snapshot(bool isOnLeader) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3) { Configure = WithSmallLog };
        await cluster.StartAsync();
        await using var clerk = cluster.NewClerk();
        for (var key = 0; key < 400; key++)
            await clerk.ExecuteAsync(KvRequest.Put($"large {key}", new byte[10_000]));
        await rig.SleepAsync(TimeSpan.FromSeconds(1));
        foreach (var server in cluster.Servers)
            await server.Disk.ReclaimAsync();
        await clerk.ExecuteAsync(KvRequest.Put("last", ""));
        await rig.SleepAsync(Rig.Moment);
        rig.Host.DiskFaults.MeanLatency = Rig.Ms(5);
        var began = rig.Now;
        var longest = TimeSpan.Zero;

        var saving = cluster.Servers.Where(server => server == cluster.Leader == isOnLeader)
            .Select(server => server.Replica.Snapshots.TakeOptionalAsync()).ToList();
        foreach (var writer in Enumerable.Range(0, Writers).Select(WriteAsync).ToList())
            await writer;

        Assert.InRange(longest, TimeSpan.Zero, (rig.Now - began) / 10);

        async Task WriteAsync(int key)
        {
            await using var own = cluster.NewClerk();
            while (!saving.Exists(snapshot => snapshot.IsCompleted))
            {
                var asked = rig.Now;
                await own.ExecuteAsync(KvRequest.Put($"{key}", new byte[100]));
                longest = rig.Now - asked > longest ? rig.Now - asked : longest;
            }
        }
    });

    /// <summary>Both saves cut the same entry, and the check of the sweep must not take them for one.</summary>
    [Fact]
    public void A_paced_command_enters_a_full_log_between_two_saves() => Rig.Run(async rig =>
    {
        var freeBytes = long.MaxValue;
        var cluster = new LabCluster(rig, 1)
        {
            Configure = each => each with { Replica = each.Replica with { MaxLogBytes = 500 } },
            Adapt = platform => platform with { FreeDiskBytes = MeasureSlowlyAsync },
        };
        await cluster.StartAsync();
        await using var clerk = cluster.NewClerk();
        await clerk.PutAsync("k", new string('v', 1000));
        await rig.SleepAsync(Rig.Moment);
        var server = cluster.Leader;
        var snapshots = server.Replica.Snapshots;
        server.Replica.Notices.LeaderTurnEnded += new FlowLimits(server).TurnEnded;
        rig.Host.DiskFaults.LeastFlushTime = Rig.Ms(50);
        await clerk.PutAsync("k", "begins a snapshot" + new string('v', 1000));
        // Only the backup's own measurement learns of this, after the command has been admitted.
        freeBytes = 4_000;
        var backup = snapshots.TakeOptionalAsync();
        var paced = clerk.PutAsync("k", "paced");
        await rig.SleepAsync(Rig.Ms(10));
        await server.Replica.ReadAsync();
        Assert.False(server.Replica.Pacing.Paced.IsEmpty);

        await paced;

        await Assert.ThrowsAsync<DiskFullException>(() => backup);
        Assert.False(server.Replica.IsStopped);

        async ValueTask<long> MeasureSlowlyAsync()
        {
            await rig.SleepAsync(Rig.Ms(1));
            return freeBytes;
        }
    });

    [Fact]
    public void A_leader_whose_disk_hangs_while_commands_wait_for_a_snapshot_hands_over() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3) { HasOwnHosts = true, Configure = WithSmallLog };
        await cluster.StartAsync();
        var leader = cluster.Leader;
        var (raft, disk) = (leader.Replica.Raft, cluster.HostOf(leader).DiskFaults);
        await using var clerk = cluster.NewClerk();
        for (var key = 0; key < 100; key++)
            await clerk.ExecuteAsync(KvRequest.Put($"large {key}", new byte[10_000]));
        await rig.SleepAsync(TimeSpan.FromSeconds(1));
        disk.MeanLatency = Rig.Ms(5);
        _ = LabCluster.OnAsync(leader, () => Task.FromResult(leader.Replica.Snapshots.TakeOptionalAsync()));
        var writes = Enumerable.Range(0, 40)
            .Select(key => clerk.ExecuteAsync(KvRequest.Put($"{key}", new byte[10_000])).AsTask()).ToList();
        await rig.UntilAsync(
            () => leader.Replica.Pacing.PacesCommands && raft.DurableIndex == raft.LastIndex, TimeSpan.FromSeconds(5));
        var last = raft.LastIndex;

        disk.HangsUntilTicks = (rig.Now + TimeSpan.FromMinutes(1)).Ticks;

        await rig.SleepAsync(Rig.Ms(500));
        Assert.Equal(last, raft.LastIndex);
        await rig.UntilAsync(() => raft.Role != Role.Leader, TimeSpan.FromSeconds(6));
        await Task.WhenAll(writes);
    });

    private static KvServerOptions WithSmallLog(KvServerOptions options) => options with
    {
        Replica = options.Replica with
        {
            Raft = new() { Id = options.Replica.Raft.Id, ElectionTimeout = TimeSpan.FromSeconds(1) },
            FirstStart = LabCluster.FoundsQuietly(options.Replica.FirstStart.Configuration!),
            MaxLogBytes = 300_000,
            TrailingBytes = 30_000,
        },
        Storage = new()
        {
            SegmentBytes = 1 << 20,
            SnapshotChunkBytes = 1024,
            Sizes = new Sizes { UnflushedBytes = 1024 },
        },
    };
}
