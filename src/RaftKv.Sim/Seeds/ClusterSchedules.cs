using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Seeds;

/// <summary>The schedules of the <see cref="ClusterScenario"/>.</summary>
internal static class ClusterSchedules
{
    extension(Schedule schedule)
    {
        /// <summary>The settings of a cluster's schedule.</summary>
        public SeedConfiguration Configuration => (SeedConfiguration)schedule.Settings;

        /// <summary>The schedule that a sweep runs for a seed.</summary>
        public static Schedule Of(ulong seed) => ClusterScenario.Instance.ScheduleOf(seed);

        /// <summary>The schedule of a seed with a configuration that <paramref name="draw"/> chooses.</summary>
        public static Schedule Of(ulong seed, Func<IDecisions, SeedConfiguration> draw) =>
            new(ClusterScenario.Instance, seed, draw(new Decisions(seed).Stream(Lanes.Settings)));
    }
}
