using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Server;

public sealed class UpgradeNoticeTests
{
    [Fact]
    public void Each_member_logs_that_the_log_has_a_newer_format() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3)
        {
            Configure = options => options with { NewestFormat = RecordedFormat.First },
        };
        await cluster.StartAsync();
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        Assert.Equal(0, Notices());

        cluster.Configure = options => options;
        for (var id = 1; id <= 3; id++)
            await cluster.StopAsync(id);
        for (var id = 1; id <= 3; id++)
            await cluster.StartAsync(id);

        await rig.UntilAsync(() => Notices() == 3, LabCluster.ElectionTimeout * 5);

        int Notices() => rig.Lines.Count(line => $"{line}".Contains("recorded format 7", StringComparison.Ordinal));
    });
}
