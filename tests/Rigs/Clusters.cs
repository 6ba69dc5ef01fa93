using RaftKv.Sim;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Rigs;

/// <summary>Schedules of simulated clusters, for tests.</summary>
internal static class Clusters
{
    /// <summary>Runs the seeds of a sweep.</summary>
    public static ISeedRunner Runner() => new LocalRunner(Schedule.Of);

    /// <summary>Creates a cluster with its checks. The test scripts its clients and faults.</summary>
    public static (ScenarioRun Run, SimCluster Cluster) Create(SeedConfiguration settings)
    {
        var run = new ScenarioRun(Schedule.Of(1) with { Settings = settings }, false, false, escapes: null);
        return (run, new SimCluster(run.World, settings));
    }

    /// <summary>Starts the hosts of such a cluster, and gives them the time to elect a leader.</summary>
    public static void Start(ScenarioRun run, SimCluster cluster)
    {
        foreach (var host in cluster.Hosts)
            host.Start();
        run.World.RunFor(cluster.Machines[0].Options.Replica.Raft.ElectionTimeout * 10);
    }

    /// <summary>Draws a cluster with plain Clerks and the basic faults.</summary>
    public static SeedConfiguration General(IDecisions choose) => Draw(SeedKind.General, choose);

    /// <summary>Draws a seed of some kind, without the further conditions and checks of a sweep.</summary>
    public static SeedConfiguration Draw(SeedKind kind, IDecisions choose)
    {
        var choices = SeedKinds.ChoicesOf(kind, choose);
        var faults = choices.Faults.WithoutBackground() with { LongTurnsEvery = [0], ConnectsSlowly = [false] };
        return (choices with { Faults = faults, WithoutLeases = [0] }).Draw(choose);
    }

    /// <summary>The schedule of a seed, with changes to the settings that it draws.</summary>
    public static Schedule ScheduleOf(
        ulong seed, Func<IDecisions, SeedConfiguration> draw, Func<SeedConfiguration, SeedConfiguration> change) =>
        Schedule.Of(seed, choose => change(draw(choose)));

    /// <summary>
    /// Three servers and two Clerks under crashes, pauses and partitions. The run is short, and its faults do not
    /// depend on what the seeds of a sweep draw.
    /// </summary>
    public static Schedule Small(ulong seed) => Schedule.Of(seed, SmallSettings);

    /// <summary>The settings of <see cref="Small"/>.</summary>
    public static SeedConfiguration SmallSettings(IDecisions choose)
    {
        var plain = Benchmarks.Plain(choose);
        var timeout = plain.ElectionTimeout;
        return plain with
        {
            Nodes = 3,
            Workload = plain.Workload with { Clerks = 2, OperationTimeout = timeout * 2 },
            Faults = new()
            {
                Duration = timeout * 20,
                TimeScale = timeout,
                CrashEvery = timeout * 5,
                PauseEvery = timeout * 5,
                PartitionEvery = timeout * 5,
            },
            ClusterFaults = new(),
        };
    }

    /// <summary>The schedule of a seed, with faults and operations for a shorter time.</summary>
    public static Schedule Brief(ulong seed, TimeSpan duration) => ScheduleOf(
        seed, General, drawn => drawn with { Faults = drawn.Faults with { Duration = duration } });
}
