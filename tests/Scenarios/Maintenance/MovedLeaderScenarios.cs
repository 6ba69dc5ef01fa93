using RaftKv.Consensus;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>A member moves to another address while a follower is down.</summary>
public sealed class MovedLeaderScenarios
{
    [Fact]
    public void A_follower_catches_up_although_another_node_has_the_former_address_of_its_leader() => Run(lab =>
    {
        var nodes = lab.Found(5);
        var (former, absent) = (nodes[1], nodes[2]);
        lab.PutAll(nodes, "old");
        absent.Stop();
        var moved = lab.NewMachine(former.Id);
        MemberChange[] move = [new(MemberChangeKind.Move, moved.Member.Id, moved.Address)];
        lab.Ask(nodes, async clerk =>
        {
            await clerk.TransferLeadershipAsync(nodes[0].Id);
            await clerk.ChangeMembersAsync(move, force: true);
        });
        former.Stop();
        former.Files.CopyTo(moved.Files);
        moved.Serve();
        former.Id = 10;
        former.Directory = "new";
        former.Serve(joins: true);
        lab.PutAll([nodes[0]], "new");
        lab.Ask([nodes[0]], async clerk => await clerk.TransferLeadershipAsync(moved.Id));
        lab.Await("the new leader", () => moved.Server!.Replica.Raft.Role == Role.Leader);
        var leader = moved.Server!.Replica.Raft;

        absent.Serve();
        Assert.Equal(former.Address, absent.Server!.Replica.Raft.Configuration.Find(leader.Id)?.Address);
        lab.Sleep(3_000);

        Assert.Equal(leader.CommitIndex, absent.Server!.Replica.Applied);
    });
}
