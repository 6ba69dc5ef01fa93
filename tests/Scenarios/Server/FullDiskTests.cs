using System.Text;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.World;
using Samples;
using Xunit;

namespace RaftKv.Scenarios.Server;

public sealed class FullDiskTests
{
    private static readonly Member _self = new(new NodeId(1), "n1", MemberRole.Voter);

    [Fact]
    public void A_failed_disk_is_logged_in_one_line_without_a_stack_trace()
    {
        var world = new SimWorld(1);
        using var log = new FakeLogger();
        var disk = new SimStorage(world.Scheduler, world.Decisions.Stream(Concern.Disk, 1));
        Replica<LockResult>? server = null;
        Exception? failure = null;
        var node = world.AddNode(_self.Address, platform => _ = StartAsync(platform with { Logging = log }), disk);
        node.Start();
        Assert.True(world.RunUntil(
            () => server?.Raft is { Role: Role.Leader } raft && raft.CommitIndex.Value > 1,
            TimeSpan.FromSeconds(5)));

        disk.Volume.Faults.IsReadOnly = true;
        node.Post(() => server!.ProposeAsync(Encoding.ASCII.GetBytes("take lock".PadRight(8192, 'o'))));
        Assert.True(world.RunUntil(() => failure is not null, TimeSpan.FromSeconds(5)));

        Assert.IsAssignableFrom<IOException>(failure);
        var line = Assert.Single(log.Lines, line => line.Contains("stops", StringComparison.Ordinal));
        Assert.Equal($"n1 stops: {failure!.Message}", line);
        Assert.Empty(log.Stacks);

        async Task StartAsync(NodePlatform platform)
        {
            var options = LabCluster.OptionsOf(_self) with { Storage = new() { SegmentBytes = 4096 } };
            server = await LabCluster.StartAsync(options, platform, new LockTable());
            server.Failed += fault => failure = fault;
        }
    }

    [Fact]
    public void A_state_machine_of_a_user_waits_on_a_full_disk_that_reports_no_free_space() => Rig.Run(async rig =>
    {
        var options = LabCluster.OptionsOf(_self with { Address = $"{rig.Host.Name}:1" }) with
        {
            Storage = new() { SegmentBytes = 4096 },
        };
        using var node = new RaftNode(options.Node, rig.Platform);
        var server = await node.StartGroupAsync(GroupId.First, options.Replica, new LockTable());
        await rig.UntilAsync(() => server.Raft.CommitIndex.Value > 1, TimeSpan.FromSeconds(5));
        rig.Host.DiskFaults.CapacityBytes = 0;

        server.Snapshots.TakeNow();
        var proposal = server.ProposeAsync(Encoding.ASCII.GetBytes("take lock".PadRight(8192, 'o')));
        await rig.SleepAsync(TimeSpan.FromSeconds(10));

        Assert.False(proposal.IsCompleted);
        Assert.Contains("its disk has no room", Assert.Single(node.Health.Faults), StringComparison.Ordinal);
        rig.Host.DiskFaults.CapacityBytes = long.MaxValue;
        Assert.Equal(ProposalStatus.Applied, (await proposal).Status);
        await rig.UntilAsync(() => node.Health.Faults.Count == 0, TimeSpan.FromSeconds(30));
        Assert.NotEqual(SnapshotId.None, server.Snapshots.Newest);
    });

    [Fact]
    public void The_operator_of_a_state_machine_is_not_told_to_delete_keys() => Rig.Run(async rig =>
    {
        var options = LabCluster.OptionsOf(_self with { Address = $"{rig.Host.Name}:1" }) with
        {
            Storage = new() { SegmentBytes = 4096 },
        };
        using var node = new RaftNode(options.Node, rig.Platform with { FreeDiskBytes = () => new(1000) });

        await node.StartGroupAsync(GroupId.First, options.Replica, new LockTable());
        await rig.SleepAsync(TimeSpan.FromSeconds(10));

        Assert.EndsWith("Enlarge the disk, or make the state smaller", node.Space.Own.LackOfRoom);
    });
}
