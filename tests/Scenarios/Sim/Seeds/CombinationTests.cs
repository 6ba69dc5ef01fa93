using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>Rare things meet in the seeds of a sweep.</summary>
public sealed class CombinationTests
{
    [Fact]
    public void Each_fault_hits_each_kind_of_wait()
    {
        string[] waits = ["its disk", "another host", "a commit", "a turn"];
        string[] faults = ["its power fails", "the leader is", "the members change", "its callers leave"];

        RequireLines(
            Enumerable.Sequence(1UL, 20UL, 1UL).Select(AimedAtWaits),
            [.. waits.SelectMany(wait => faults.Select(fault => $"waits for {wait}, {fault}"))]);
        Assert.Contains(
            SweepSchedules(),
            each => each.Configuration.ClusterFaults is { WaitsPerFault: > 0, MembershipEvery.Ticks: > 0 });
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
        RequireLines(drawn => drawn.ClusterFaults.UpgradesFrom > 0, "is rolled back from");
    }

    [Fact]
    public void The_users_of_Clerks_change() =>
        RequireLines(drawn => drawn.Operations is { UsersChangeEvery.Ticks: > 0 }, "all servers have the new roles");

    /// <summary>A small cluster in which nearly all faults aim at waits.</summary>
    private static Schedule AimedAtWaits(ulong seed) => Clusters.ScheduleOf(
        seed, Clusters.SmallSettings, small => small with
        {
            Faults = new() { Duration = small.ElectionTimeout * 100, TimeScale = small.ElectionTimeout },
            ClusterFaults = new() { WaitsPerFault = 1, MembershipEvery = small.ElectionTimeout * 100 },
        });

    private static IEnumerable<Schedule> SweepSchedules() =>
        Enumerable.Sequence(1UL, 4000UL, 1UL).Select(seed => Schedule.Of(seed));

    private static void RequireLines(Func<SeedConfiguration, bool> isWanted, string text) =>
        RequireLines(SweepSchedules().Where(schedule => isWanted(schedule.Configuration)), [text]);

    /// <summary>Runs schedules until each text has occurred in a line of a trace.</summary>
    private static void RequireLines(IEnumerable<Schedule> schedules, List<string> texts)
    {
        foreach (var schedule in schedules.TakeWhile(_ => texts.Count > 0))
        {
            var result = schedule.Run(TextWriter.Null);
            Assert.True(result.Violation is null, $"seed {schedule.Seed}: {result.Violation}");
            texts.RemoveAll(text => result.Trace.Any(line => line.Text.Contains(text, StringComparison.Ordinal)));
        }

        Assert.Empty(texts);
    }
}
