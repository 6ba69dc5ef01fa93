using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Client;

/// <summary>A Clerk with default options, whose servers take few requests on a connection.</summary>
public sealed class FullConnectionTests
{
    private const int ValueBytes = 200_000;

    private static readonly TimeSpan _watchTime = TimeSpan.FromSeconds(5);

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    public void A_repair_that_asks_for_too_many_pieces_goes_on(int limit) => Run(limit, async (rig, cluster, _) =>
    {
        var damaged = cluster.Founders.Find(cluster.Follower.Replica.Raft.Id)!.Value;
        cluster.HostOf(cluster.Follower).Crash(isPowerLoss: false);
        cluster.HostOf(cluster.Leader).DiskFaults.MeanLatency = Rig.Ms(5);
        var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [LeaderOf(cluster)] };

        var bytes = await SaveAsync(rig, RepairSnapshot.ReadAsync(rig.Platform, options, damaged, founding: 0));

        Assert.InRange(bytes, ValueBytes, 3 * ValueBytes);
    });

    [Fact]
    public void A_backup_waits_for_room() => Run(limit: 1, async (rig, cluster, clerk) =>
    {
        var watch = WatchAsync(clerk);

        var bytes = await SaveAsync(rig, clerk.ReadSnapshotAsync(LeaderOf(cluster)));

        Assert.True(watch.IsCompletedSuccessfully);
        Assert.InRange(bytes, ValueBytes, 3 * ValueBytes);
    });

    [Fact]
    public void A_status_request_is_not_refused_for_good() => Run(limit: 1, async (_, cluster, clerk) =>
    {
        var watch = WatchAsync(clerk);

        var failure = await Assert.ThrowsAsync<ClerkUnavailableException>(
            () => clerk.GetStatusAsync(LeaderOf(cluster)).AsTask());
        await watch;

        Assert.Contains("requests of this connection are in flight", failure.Message, StringComparison.Ordinal);
        Assert.Equal(Role.Leader, (await clerk.GetStatusAsync(LeaderOf(cluster))).Role);
    });

    private static string LeaderOf(LabCluster cluster) => cluster.HostOf(cluster.Leader).Name;

    private static async Task WatchAsync(Clerk clerk) =>
        await clerk.ReadEventsAsync(KvScan.Of("unchanged"), 1, _watchTime);

    private static async Task<long> SaveAsync(Rig rig, IAsyncEnumerable<InstallSnapshot> pieces) =>
        (await ClusterBackup.SaveAsync(pieces, GroupId.First, rig.Platform.Disk, "backup")).Bytes;

    private static void Run(int limit, Func<Rig, LabCluster, Clerk, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3)
        {
            HasOwnHosts = true,
            Configure = options => options with
            {
                Rpc = new() { MaxRequestsInFlight = limit },
                Storage = new() { SnapshotChunkBytes = 1000 },
            },
        };
        await cluster.StartAsync();
        await using var clerk = cluster.NewClerk();
        await clerk.PutAsync("k", new byte[ValueBytes]);
        await test(rig, cluster, clerk);
    });
}
