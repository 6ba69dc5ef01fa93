using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>A start that takes long says how far it is.</summary>
public sealed class LongStartTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_slow_start_logs_its_steps(bool isSlow) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1)
        {
            Configure = each => each with { Storage = each.Storage with { SnapshotChunkBytes = 1024 } },
        };
        await cluster.StartAsync();
        await FillAsync(cluster);
        await cluster.Leader.Replica.Snapshots.TakeOptionalAsync();
        await FillAsync(cluster);
        await cluster.StopAsync(1);
        var usual = rig.Host.DiskFaults.MeanLatency;

        rig.Host.DiskFaults.MeanLatency = isSlow ? TimeSpan.FromSeconds(1) : usual;
        await cluster.StartAsync(1);
        rig.Host.DiskFaults.MeanLatency = usual;
        var replica = cluster.Servers[0].Replica;
        var halfway = replica.Applied + 30;
        replica.Applier.MayApply = entry => !isSlow || entry.Index < halfway;
        await rig.SleepAsync(3 * LabCluster.ElectionTimeout);
        _ = replica.ReadAsync();
        await rig.SleepAsync(Rig.Moment);

        var works = rig.Lines.Where(line => line.Event == "Loading").Select(line => $"{line.State}".Split(':')[0]);
        Assert.Equal(isSlow ? ["reading the log", "loading a snapshot", "applying the log"] : [], works.Distinct());
    });

    private static async Task FillAsync(LabCluster cluster)
    {
        await using var clerk = cluster.NewClerk();
        for (var key = 0; key < 60; key++)
            await clerk.PutAsync($"{key}", new byte[1000]);
    }
}
