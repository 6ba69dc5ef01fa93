using RaftKv.Consensus;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>A voter that starts again with an empty directory.</summary>
public sealed class LostDiskScenarios
{
    [Fact]
    public void Health_names_the_loss_even_if_its_first_read_has_found_a_leader() => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.PutAll(nodes, "kept");
        var wiped = nodes.First(node => node.Server!.Replica.Raft.Role != Role.Leader);
        wiped.Directory = "empty";
        wiped.Serve(joins: true);
        lab.Await("a message of the leader", () => wiped.Server!.Replica.Raft.Leader != NodeId.None);
        wiped.Post(server => server.Node.Health.CheckAsync());

        lab.Sleep(3_000);
        wiped.Post(async server => Assert.Contains("new id", (await server.Node.Health.CheckAsync()).ToText()));
    });

    [Fact]
    public void Health_names_the_loss_of_a_member_of_the_controller_that_has_no_shard() => Run(lab =>
    {
        var nodes = lab.Found(3, shards: 2);
        lab.Join(nodes, 4, shards: 2, 1, 2);
        var wiped = nodes.First(node => node.Server!.Replica.Raft.Role != Role.Leader);
        Assert.Empty(wiped.Shards!.Shards);
        wiped.Directory = "empty";
        wiped.Serve(shards: 2, joins: true, nodes);

        lab.Sleep(3_000);
        Assert.True(wiped.Post(
            async server => Assert.Contains("new id", (await server.Node.Health.CheckAsync()).ToText())));
    });
}
