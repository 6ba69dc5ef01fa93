using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Scenarios.Maintenance;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>A member without a majority cannot know the users. Its clients must leave it.</summary>
public sealed class UnknownUsersTests
{
    [Fact]
    public void A_read_leaves_a_member_that_does_not_know_the_users() =>
        OperatorLab.Run(lab => lab.CheckAll(FoundWithFirstMemberCutOff(lab), "value"));

    [Fact]
    public void A_backup_leaves_a_member_that_does_not_know_the_users() => OperatorLab.Run(lab =>
    {
        var machines = FoundWithFirstMemberCutOff(lab);

        lab.Save(machines);

        lab.World.Heal();
        OperatorLab.Stop(machines);
        lab.Restore(machines);
        lab.CheckAll(machines, "value");
    });

    [Fact]
    public void Reads_of_users_and_roles_need_a_majority() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2) { Etcd = new() };
        await cluster.StartAsync();
        var member = cluster.EtcdOf(cluster.Leader);
        IMessage[] reads =
        [
            new AuthUserListRequest(), new AuthUserGetRequest { Name = "u" }, new AuthRoleListRequest(),
            new AuthRoleGetRequest { Role = "r" }, new AuthStatusRequest(),
        ];

        await cluster.StopAsync(cluster.Follower.Replica.Raft.Id.Value);

        foreach (var read in reads)
            Assert.Equal(GrpcStatus.Unavailable, (await new LabCall(member, read, login: null).End)?.Status);
    });

    private static Machine[] FoundWithFirstMemberCutOff(OperatorLab lab)
    {
        var machines = lab.Found(3);
        lab.PutAll(machines, "value");
        lab.World.Partition([machines[0].Host], [machines[1].Host, machines[2].Host]);
        machines[0].Network = (network, _) => new NamedPeers(network, OperatorLab.AddressesOf(machines).Contains);
        machines[0].Serve();
        return machines;
    }
}
