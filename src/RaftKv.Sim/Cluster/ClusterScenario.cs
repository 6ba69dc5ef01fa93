using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>A cluster of RaftKv's libraries, with its clients, faults and checks.</summary>
internal sealed class ClusterScenario : Scenario<SeedConfiguration>
{
    private ClusterScenario()
    {
    }

    public static ClusterScenario Instance { get; } = new();

    internal override string Name => "cluster";

    internal override string Command => ThisProgram.ToolName ?? "dotnet run --project src/RaftKv.Sim --";

    internal override Vocabulary Vocabulary { get; } = new ClusterVocabulary();

    protected override IEnumerable<Func<SeedConfiguration, SeedConfiguration>> Simplifications =>
        ClusterSimplifications.All;

    protected override SeedConfiguration Draw(IDecisions choose) => SeedConfiguration.Draw(choose);

    protected override void Run(ScenarioRun run, SeedConfiguration settings) => new Simulation(run, settings).Run();
}
