using RaftKv.Sim.Minimizing;
using RaftKv.Sim.Search;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Seeds;

/// <summary>
/// Runs a schedule of <c>explore</c> in a world, so that it can be replayed, reduced and drawn like any other. Each
/// deviation is an incident.
/// </summary>
internal sealed class CoreScenario : Scenario<CoreSettings>
{
    public static CoreScenario Instance { get; } = new();

    internal override string Name => "core";

    internal override string Command => ClusterScenario.Instance.Command;

    internal override Vocabulary Vocabulary => ClusterScenario.Instance.Vocabulary;

    internal override Watchdog Watchdog => ClusterScenario.Instance.Watchdog;

    internal override bool RunsUserCode => false;

    internal override string RunWord => "finding";

    protected override IEnumerable<Func<CoreSettings, CoreSettings>> Simplifications =>
    [
        old => old with { HasLearner = false },
        old => old with { HasSmallLimits = false },
        old => old with { HasSlowDisks = false },
        old => old with { LowPriorities = 0 },
        old => old with { LeaseTakers = 0 },
        old => old with { ShortTimeouts = 0 },
        old => old with { TimeoutChangers = 0 },
        old => old with { QuorumChangers = 0 },
        old => old with { PreVoters = CoreSettings.AllServers },
        old => old with { QuorumCheckers = CoreSettings.AllServers },
    ];

    /// <summary>Returns a schedule with the same violation, from which no deviation can be left out.</summary>
    public static Schedule Reduce(Schedule failing)
    {
        var minimizer = Minimizer.Of(failing) ?? throw new InvalidOperationException("The schedule does not fail.");
        minimizer.Run();
        var smallest = minimizer.Smallest;
        var settings = (CoreSettings)smallest.Settings;
        Deviation[] needed = [.. smallest.Plan!.Select(planned => settings.Deviations[planned.Incident.Number - 1])];
        return smallest with { Settings = settings with { Deviations = needed }, Plan = null };
    }

    internal override string WhyNoCause(SeedResult failure) =>
        "Every future of this schedule has the same faults. `report` shows those that it needs.";

    protected override CoreSettings Draw(IDecisions choose) => CoreSettings.Draw(choose);

    protected override void Run(ScenarioRun run, CoreSettings settings)
    {
        var world = run.World;
        var deviations = new List<Deviation>();
        var incidents = new Queue<Incident>();
        foreach (var (position, deviation) in settings.Deviations.Index())
        {
            var incident = Lanes.Script.Incident(position + 1);
            if (!world.Decisions.Incidents.TryBegin(incident, deviation.At * TimeSpan.TicksPerMillisecond))
                continue;
            deviations.Add(deviation);
            incidents.Enqueue(incident);
        }

        var trace = new CoreTrace(world.Scheduler, settings.Servers, incidents);
        var cluster = new CoreCluster(
            settings with { Deviations = deviations }, world.Decisions, new(), new(), trace);
        run.CompleteResult = result => result with
        {
            Servers = trace.Names,
            Messages = cluster.Network.SentMessages,
            Elections = cluster.Checks.LedTerms,
        };
        world.After(TimeSpan.Zero, Step);
        world.RunToEnd();

        void Step()
        {
            cluster.Step();
            if (!cluster.HasEnded)
                world.After(TimeSpan.FromMilliseconds(cluster.Now) - world.Now, Step);
        }
    }
}
