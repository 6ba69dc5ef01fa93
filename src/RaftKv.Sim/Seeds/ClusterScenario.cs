using RaftKv.Diagnostics;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>A cluster of RaftKv's libraries, with its clients, faults and checks.</summary>
internal sealed class ClusterScenario : Scenario<SeedConfiguration>
{
    private readonly Action<SimWorld, SimCluster>? _watch;

    /// <param name="watch">Gets each cluster before it starts. It must not change the run.</param>
    public ClusterScenario(Action<SimWorld, SimCluster>? watch) => _watch = watch;

    public static ClusterScenario Instance { get; } = new(watch: null);

    internal override string Name => "cluster";

    internal override string Command => ThisProgram.ToolName ?? "dotnet run --project src/RaftKv.Sim --";

    internal override Vocabulary Vocabulary { get; } = new ClusterVocabulary();

    internal override IReadOnlyList<string> Focuses { get; } = ["consensus", "etcd", "operations", "operator"];

    protected override IEnumerable<Func<SeedConfiguration, SeedConfiguration>> Simplifications =>
        ClusterSimplifications.All;

    internal override string FocusOf(ScenarioSettings settings) => (SeedConfiguration)settings switch
    {
        { Etcd: not null } => "etcd",
        { Operator: not null } => "operator",
        { Operations: not null } => "operations",
        _ => "consensus",
    };

    internal override bool IsReplayed(ulong seed) => seed % 40 == 0;

    internal override NetworkOptions NetworkOf(ScenarioSettings settings) =>
        ((SeedConfiguration)settings).GivesUpSoon
            ? base.NetworkOf(settings) with
            {
                SilenceLeast = settings.Faults.TimeScale / 4,
                SilenceMost = settings.Faults.TimeScale,
            }
            : base.NetworkOf(settings);

    protected override SeedConfiguration Draw(IDecisions choose) => SeedKinds.Draw(choose);

    protected override void Run(ScenarioRun run, SeedConfiguration settings)
    {
        try
        {
            var simulation = new Simulation(run, settings);
            _watch?.Invoke(run.World, simulation.Cluster);
            simulation.Run();
        }
        finally
        {
            Moments.Listener = null;
        }
    }
}
