using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>
/// Counts the events and bytes of an operation in the simulator. It uses saved settings, because drawn
/// settings move with every new choice. Record a higher figure only for a change that is worth slower sweeps.
/// </summary>
public sealed class CostTests
{
    /// <summary>A change of the servers gives each seed another course, so the figures vary a little.</summary>
    private const double Room = 1.1;

    [Theory]
    [InlineData("consensus", 20, 406, 305.7, 291.4)]
    [InlineData("etcd", 40, 2681, 69.8, 67.2)]
    [InlineData("operations", 20, 1529, 50, 55.7)]
    [InlineData("operator", 20, 1163, 115.8, 178.7)]
    public void Events_and_bytes_for_each_operation_have_not_grown(
        string focus, ulong seeds, int operations, double events, double kilobytes)
    {
        var saved = ScheduleFile.Read(ReleasedSchedules.PathOf($"{focus}.json"), ClusterScenario.Instance).Schedule;
        // The first run in a process also fills static tables.
        saved.Run();

        var cost = Measure(saved, seeds);

        // Doing less is no way to pass.
        var isWithin = cost.Operations >= operations / Room
            && cost.Events <= events * Room
            && cost.Kilobytes <= kilobytes * Room;
        Assert.True(isWithin, $"recorded: {new Cost(operations, events, kilobytes)}, now: {cost}");
    }

    private static Cost Measure(Schedule saved, ulong seeds)
    {
        var results = new List<SeedResult>();
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var seed = 1UL; seed <= seeds; seed++)
            results.Add((saved with { Seed = seed, Plan = null, IsWatched = false }).Run());
        var bytes = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.All(results, result => Assert.Null(result.Violation));
        var operations = results.Sum(result => result.Operations);
        var events = results.Sum(result => result.Events);
        return new Cost(operations, Math.Round(1.0 * events / operations, 1), Math.Round(bytes / 1e3 / operations, 1));
    }

    /// <summary>The operations of all seeds, and the events and allocated kilobytes for each.</summary>
    private sealed record Cost(long Operations, double Events, double Kilobytes);
}
