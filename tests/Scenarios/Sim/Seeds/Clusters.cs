using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Scenarios;

/// <summary>Schedules of simulated clusters, for tests.</summary>
internal static class Clusters
{
    /// <summary>Runs the seeds of a sweep.</summary>
    public static ISeedRunner Runner() => new LocalRunner(Schedule.Of);

    /// <summary>The schedule of a seed, with changes to the settings that it draws.</summary>
    public static Schedule ScheduleOf(
        ulong seed, Func<IDecisions, SeedConfiguration> draw, Func<SeedConfiguration, SeedConfiguration> change) =>
        Schedule.Of(seed, choose => change(draw(choose)));

    /// <summary>The schedule of a seed, with faults and operations for a shorter time.</summary>
    public static Schedule Brief(ulong seed, TimeSpan duration) => ScheduleOf(
        seed, SeedConfiguration.Draw, drawn => drawn with { Faults = drawn.Faults with { Duration = duration } });
}
