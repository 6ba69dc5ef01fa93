using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>The warnings in the log while a cluster has no leader.</summary>
public sealed class OutageScenarios
{
    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public void A_member_without_a_majority_repeats_one_warning_until_it_has_a_leader(int shards) => Run(lab =>
    {
        var nodes = lab.Found(3, shards);
        lab.PutAll(nodes, "value");

        Stop(nodes[1..]);
        lab.Sleep(60_000);
        nodes[1].Serve();
        lab.Sleep(40_000);

        var warnings = lab.Warnings.FindAll(IsOfOutage);
        Assert.Equal(2, warnings.Count);
        Assert.All(warnings, warning => Assert.Matches("^n1 .* n2 at m2: .*refused.*; n3 at m3: .*refused", warning));
    });

    [Fact]
    public void A_start_an_election_and_the_wait_to_be_added_give_no_such_warning() => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.NewMachine(4).Serve(joins: true);

        foreach (var node in nodes)
        {
            lab.Sleep(5_000);
            node.Serve();
        }

        lab.Sleep(15_000);
        Assert.DoesNotContain(lab.Warnings, IsOfOutage);
    });

    private static bool IsOfOutage(string warning) => warning.Contains("has had no leader", StringComparison.Ordinal);
}
