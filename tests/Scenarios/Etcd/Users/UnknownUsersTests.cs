using RaftKv.Scenarios.Operations;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>A member that starts without a majority cannot learn the users. Its clients must leave it.</summary>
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
