using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Scenarios.Server;
using Xunit;

namespace RaftKv.Scenarios.Rpc;

public sealed class RestartedPeerTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(0, true)]
    [InlineData(-1, false)]
    public void A_connection_stays_unless_another_process_of_its_peer_dials_in(int laterTicks, bool stays) =>
        BacklogLab.Run(async lab =>
        {
            var follower = lab.Followers[0].Node.Rpc;
            var connections = follower.Accepted.All.Where(connection => connection.IsMember).ToList();
            var process = follower.Self with { StartedAt = follower.Self.StartedAt + laterTicks };
            var address = lab.Leader.Node.Options.Address;
            using var channel = new RpcChannel(lab.Rig.Platform, process, address, NodeId.None, new());

            await channel.CallAsync(new StatusRequest(), Rig.Moment, default);
            await lab.Rig.SleepAsync(Rig.Moment);

            Assert.Equal(stays, !connections.Exists(connection => connection.IsClosed));
            Assert.Null(lab.Leader.Node.Links.WhyUnreachable(process.Node));
        });

    [Fact]
    public void A_learner_dials_in_after_a_restart_although_nobody_has_sent_it_a_message() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3);
        await cluster.StartAsync();
        var learner = cluster.Follower.Replica.Raft.Id;
        await cluster.Leader.Replica.ChangeMembershipAsync([new(MemberChangeKind.Demote, learner)]);
        await cluster.SettleAsync();
        await cluster.StopAsync(learner.Value);
        var follower = cluster.Follower.Replica.Raft.Id;

        await cluster.StartAsync(learner.Value);
        await rig.SleepAsync(Rig.Moment);

        var restarted = cluster.Servers.Single(server => server.Replica.Raft.Id == learner);
        Assert.Null(restarted.Node.Links.WhyUnreachable(follower));
    });
}
