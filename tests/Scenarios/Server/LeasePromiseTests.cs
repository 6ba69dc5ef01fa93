using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>The promises for read leases, on the disks and the links of whole nodes.</summary>
public sealed class LeasePromiseTests
{
    private static readonly TimeSpan _long = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _short = Rig.Ms(300);

    [Fact]
    public void A_distant_cluster_reads_without_a_round_if_its_voters_promise() =>
        Rig.Run(async rig =>
        {
            var roundTrip = Rig.Ms(500);
            var cluster = new LabCluster(rig, 3)
            {
                Configure = options => Leased(options, _long),
            };
            await cluster.StartAsync();
            rig.World.Network.Link(rig.Host.Index, rig.Host.Index).Conditions = new() { LatencyLeast = roundTrip / 2 };
            var read = LabCluster.Command(KvRequest.Get("k")) with { Consistency = ReadConsistency.Lease };

            for (var count = 0; count < 30; count++)
            {
                await rig.SleepAsync(Rig.Ms(700));
                var began = rig.Now;
                Assert.Equal(KvStatus.Ok, (await cluster.Leader.ExecuteAsync(read)).Status);
                Assert.True(rig.Now - began < roundTrip);
            }
        });

    [Fact]
    public void A_promise_outlives_restarts_with_other_options_until_it_has_ended() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3) { Configure = options => Leased(options, _long) };
        await cluster.StartAsync();
        var id = cluster.Follower.Replica.Raft.Id.Value;
        cluster.Configure = options => LabCluster.WithTimeout(options, _short);

        Assert.True(await WaitsAfterRestartAsync());
        Assert.True(await WaitsAfterRestartAsync());
        await rig.SleepAsync(_long * 3);
        Assert.False(await WaitsAfterRestartAsync());
        var notices = rig.Lines.FindAll(line => $"{line}".Contains("no part in elections"));
        Assert.Equal(2, notices.Count);
        Assert.Contains("for up to 5000 ms", $"{notices[0]}");

        async Task<bool> WaitsAfterRestartAsync()
        {
            await cluster.StopAsync(id);
            await cluster.StartAsync(id);
            var replica = cluster.Servers[id - 1].Replica;
            return replica.Raft.IgnoresCandidates(replica.Clock + (_long - Rig.Moment).Ticks);
        }
    });

    [Fact]
    public void A_node_without_leases_stores_no_promise() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1);
        await cluster.StartAsync();

        Assert.DoesNotContain(PromiseFile.Name, await cluster.PlatformOf(1).Disk.ListAsync());
    });

    [Fact]
    public void A_damaged_file_stands_for_the_longest_promise() => Rig.Run(async rig =>
    {
        var disk = rig.Platform.Disk;
        (await disk.OpenAsync(PromiseFile.Name)).Dispose();

        var file = await PromiseFile.OpenAsync(disk, await disk.ListAsync());

        Assert.Equal(TimeSpan.FromSeconds(10), (await file.RaiseAsync(_short)).Earlier);
    });

    [Fact]
    public void A_full_disk_gives_no_promise_and_keeps_no_file() => Rig.Run(async rig =>
    {
        var file = await PromiseFile.OpenAsync(rig.Platform.Disk, []);
        rig.Host.DiskFaults.CapacityBytes = 0;

        Assert.Equal(TimeSpan.Zero, (await file.RaiseAsync(_short)).Durable);
        Assert.Empty(await rig.Platform.Disk.ListAsync());
    });

    private static KvServerOptions Leased(KvServerOptions options, TimeSpan timeout)
    {
        var replica = LabCluster.WithTimeout(options, timeout).Replica;
        return options with { Replica = replica with { Raft = replica.Raft with { LeaseReads = true } } };
    }
}
