using RaftKv.Consensus;
using RaftKv.Sim.Cluster;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>A founder with a new directory, beside a cluster that has begun without it.</summary>
public sealed class LateFounderScenarios
{
    /// <summary>Only the absent member would know if it had run before.</summary>
    [Fact]
    public void It_elects_nobody_and_joins_when_there_is_a_leader() => Run(lab =>
    {
        Machine[] nodes = [.. Enumerable.Range(1, 3).Select(lab.NewMachine)];
        Array.ForEach(nodes, node => Init(node, MembersOf(nodes)));
        Serve(nodes[..2]);
        lab.PutAll(nodes[..2], "first");
        Stop(nodes[..2]);

        Serve(nodes[1..]);

        lab.Sleep(10_000);
        Assert.All(nodes[1..], node => Assert.Equal(NodeId.None, node.Server!.Replica.Raft.Leader));
        Assert.Single(lab.Warnings, line => line.Contains("waits for a leader", StringComparison.Ordinal));
        nodes[0].Serve();
        lab.Await("the founder's entry", () => nodes[2].Server!.Replica.Condition.IsCurrent);
        nodes[0].Stop();
        lab.CheckAll(nodes[1..], "first");
    });

    [Fact]
    public void It_votes_if_no_majority_can_know_that_it_has_run() => Run(lab =>
    {
        Machine[] nodes = [.. Enumerable.Range(1, 5).Select(lab.NewMachine)];
        Array.ForEach(nodes, node => Init(node, MembersOf(nodes)));
        Serve(nodes[..4]);
        lab.PutAll(nodes[..4], "first");
        Stop(nodes[..4]);
        Serve(nodes[4..]);

        foreach (var witness in nodes[..2])
        {
            witness.Serve();
            lab.Sleep(3_000);
            witness.Stop();
        }

        Serve(nodes[2..4]);

        lab.CheckAll(nodes[2..], "first");
    });

    [Fact]
    public void A_wiped_one_with_shards_is_told_how_to_get_them_back() => Run(lab =>
    {
        var nodes = lab.Found(3, shards: 2);
        lab.PutAll(nodes, "kept");
        lab.Sleep(3_000);
        nodes[2].Stop();
        nodes[2].Directory = "empty";
        Init(nodes[2], MembersOf(nodes), shards: 2);
        Exception? refusal = null;
        nodes[2].Configure = options => options with { Failed = failure => refusal = failure };

        refusal = nodes[2].TryServe() ?? refusal;

        lab.Await("the refusal", () => refusal is not null);
        Assert.Contains("shards replace", refusal!.Message, StringComparison.Ordinal);
    });
}
