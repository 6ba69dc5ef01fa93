using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Rigs;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

public sealed class OtherMembersTests
{
    [Fact]
    public void A_member_keeps_no_connection_to_a_former_address()
    {
        Rig.Run(async rig =>
        {
            var cluster = new LabCluster(rig, 3);
            await cluster.StartAsync();
            var leader = cluster.Leader;
            var former = cluster.Follower;
            var raft = leader.Replica.Raft;
            var hasher = new QuickHasher(rig.Platform, () => 0);
            using var member = new EtcdServices(leader, cluster.OptionsOf(raft.Id.Value), rig.Platform, new(), hasher);
            await member.Others.AnswersAsync(raft.Configuration.Find(former.Replica.Raft.Id)!.Value);
            Assert.Equal(1, former.Node.Rpc.Accepted.Counts.Clients);

            await leader.Replica.ChangeMembershipAsync([new(MemberChangeKind.Remove, former.Replica.Raft.Id)]);
            await rig.SleepAsync(Rig.Moment);

            Assert.Equal(0, former.Node.Rpc.Accepted.Counts.Clients);
        });
    }
}
