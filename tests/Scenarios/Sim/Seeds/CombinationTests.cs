using System.Text.RegularExpressions;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using Xunit;

namespace RaftKv.Scenarios.Seeds;

/// <summary>Rare things meet in the seeds of a sweep.</summary>
public sealed class CombinationTests
{
    [Fact]
    public void Each_fault_hits_each_kind_of_wait()
    {
        string[] waits = ["its disk", "another host", "a commit", "a turn"];
        string[] faults = ["its power fails", "the leader is", "the members change", "its callers leave"];

        RequireLines(
            drawn => drawn.ClusterFaults is { WaitsPerFault: > 0, MembershipEvery.Ticks: > 0 },
            [.. waits.SelectMany(wait => faults.Select(fault => $"waits for {wait}, {fault}"))]);
    }

    [Fact]
    public void Machines_are_upgraded_beside_shards_classes_users_and_changes_of_members()
    {
        Func<SeedConfiguration, bool>[] features =
        [
            drawn => drawn.Shards > 0,
            drawn => drawn.HostsClass is true,
            drawn => drawn.Operations is { HasUsers: true },
            drawn => drawn.Kind == SeedKind.Members,
        ];

        foreach (var has in features)
            RequireLines(drawn => has(drawn) && drawn.ClusterFaults.UpgradesFrom > 0, "is upgraded from");
    }

    [Fact]
    public void The_users_of_Clerks_change() =>
        RequireLines(drawn => drawn.Operations is { UsersChangeEvery.Ticks: > 0 }, "all servers have the new roles");

    [Fact]
    public void An_operator_recovers_from_one_node_while_the_clients_of_etcd_call() => RequireLines(
        drawn => drawn is { Etcd: not null, Nodes: 3, Operator.UsesEtcdFlags: false },
        @"loses all nodes but n\d, and .* with bump 1");

    /// <summary>Runs the wanted seeds until each pattern has matched a line of a trace.</summary>
    private static void RequireLines(Func<SeedConfiguration, bool> isWanted, params List<string> patterns)
    {
        for (var seed = 1UL; seed <= 4000 && patterns.Count > 0; seed++)
        {
            var schedule = Schedule.Of(seed);
            if (!isWanted(schedule.Configuration))
                continue;
            var result = schedule.Run(TextWriter.Null);
            Assert.True(result.Violation is null, $"seed {seed}: {result.Violation}");
            patterns.RemoveAll(pattern => result.Trace.Any(line => Regex.IsMatch(line.Text, pattern)));
        }

        Assert.Empty(patterns);
    }
}
