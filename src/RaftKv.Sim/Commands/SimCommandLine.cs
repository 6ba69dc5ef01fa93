using System.CommandLine;

namespace RaftKv.Sim.Commands;

/// <summary>The command line of this program.</summary>
internal static class SimCommandLine
{
    /// <summary>Runs a command. Without arguments, this is <c>sweep</c>.</summary>
    /// <returns>An <see cref="ExitCode"/>.</returns>
    public static int Run(string[] arguments, TextWriter output, TextWriter error) =>
        ScenarioCommandLine.Run(CreateRoot(), arguments, output, error);

    /// <summary>All commands, with their options.</summary>
    public static RootCommand CreateRoot()
    {
        var root = ScenarioCommandLine.Create(
            ClusterScenario.Instance,
            "Simulates RaftKv clusters under random faults, and checks that they stay correct.",
            error => ServerProgram.Find(error, RealCluster.Project) is { } server ? RealCluster.Of(server) : null);
        root.Add(PlayCommand.Create());
        root.Add(CoverageCommand.Create());
        root.Add(SteerCommand.Create());
        root.Add(BenchCommand.Create());
        root.Add(RunCommand.Create());
        return root;
    }
}
