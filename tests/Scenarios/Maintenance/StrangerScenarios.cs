using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.KeyValue;
using RaftKv.Sim.Cluster;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>A follower has founded a cluster of its own, with the same name, id and address.</summary>
public sealed class StrangerScenarios
{
    [Fact]
    public void Its_state_raises_no_alarm() => Run(lab =>
    {
        var (leader, stranger) = Split(lab);
        stranger.Server!.StateMachine.BumpRevision(1);
        for (var id = 1; stranger.Server!.Replica.Applied < leader.Server!.Replica.Applied; id++)
            stranger.Post(server => server.RaiseAsync(KvAlarmKind.NoSpace, new NodeId(id)));
        Assert.Equal(leader.Server!.Replica.Applied, stranger.Server!.Replica.Applied);

        lab.Sleep(5_000);

        Assert.Empty(leader.Server!.StateMachine.Alarms.Raised);
    });

    [Fact]
    public void Clients_of_etcd_do_not_get_its_URL() => Run(lab =>
    {
        var (leader, stranger) = Split(lab);
        var (ours, _) = (ServeEtcd(leader), ServeEtcd(stranger));

        leader.Post(async _ =>
        {
            Assert.Equal(leader.Address, await ours.Others.FindUrlAsync(leader.Member));
            Assert.Equal("", await ours.Others.FindUrlAsync(stranger.Member));
        });
    });

    private static (Machine Leader, Machine Stranger) Split(OperatorLab lab)
    {
        var nodes = lab.Found(3);
        var compared = new KvOptions { CompareStatesEvery = TimeSpan.FromSeconds(1) };
        foreach (var node in nodes)
        {
            node.Configure = options => options with { Server = options.Server with { KeyValue = compared } };
            node.Serve();
        }

        lab.Sleep(3_000);
        var leader = nodes.Single(node => node.Server!.Replica.Raft.Role == Role.Leader);
        var stranger = nodes.First(node => node != leader);
        stranger.Directory = "theirs";
        Init(stranger, MembersOf([stranger]));
        stranger.Serve();
        lab.Sleep(2_000);
        return (leader, stranger);
    }

    private static EtcdServices ServeEtcd(Machine machine)
    {
        EtcdServices? services = null;
        machine.Post(server => Task.FromResult(services = new EtcdServices(
            server, machine.Options, server.Node.Platform, new EtcdLimits(), new PasswordHasher(), machine.Address)));
        return services!;
    }
}
