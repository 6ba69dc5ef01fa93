using RaftKv.Rigs;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Server;

public sealed class UpgradeNoticeTests
{
    [Fact]
    public void Each_member_logs_that_there_is_no_way_back_when_the_last_one_is_upgraded() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3)
        {
            Configure = options => options with { Versions = new(1, ProtocolVersions.WithParts) },
        };
        await cluster.StartAsync();
        cluster.Configure = options => options;

        for (var id = 1; id <= 3; id++)
        {
            await rig.SleepAsync(LabCluster.ElectionTimeout);
            Assert.Equal(0, Notices());
            await cluster.StopAsync(id);
            await cluster.StartAsync(id);
        }

        await rig.UntilAsync(() => Notices() == 3, LabCluster.ElectionTimeout * 5);

        int Notices() => rig.Lines.Count(line => $"{line}".Contains("no way back", StringComparison.Ordinal));
    });
}
