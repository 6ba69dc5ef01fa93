using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Server;

public sealed class NoticeLevelTests
{
    [Theory]
    [InlineData(NoticeKind.QuorumLost, LogLevel.Warning)]
    [InlineData(NoticeKind.DiskHangs, LogLevel.Warning)]
    [InlineData(NoticeKind.FollowerSilent, LogLevel.Warning)]
    [InlineData(NoticeKind.FollowerLostData, LogLevel.Warning)]
    [InlineData(NoticeKind.LeaderStalled, LogLevel.Warning)]
    [InlineData(NoticeKind.Transferred, LogLevel.Information)]
    [InlineData(NoticeKind.LeaderSilent, LogLevel.Information)]
    [InlineData(NoticeKind.FollowerNeedsSnapshot, LogLevel.Information)]
    public void Only_trouble_is_a_warning(NoticeKind kind, LogLevel level) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1);
        await cluster.StartAsync();
        var lines = new List<LoggedLine>();
        rig.World.Log!.Logged += lines.Add;

        cluster.Leader.Replica.Notices.Log(new Notice(kind, new NodeId(2), 1));

        Assert.Equal(level, Assert.Single(lines).Level);
    });
}
