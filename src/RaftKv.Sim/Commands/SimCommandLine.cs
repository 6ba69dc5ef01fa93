using System.CommandLine;
using RaftKv.Sim.Seeds;
using RaftKv.Terminals;

namespace RaftKv.Sim.Commands;

/// <summary>The command line of this program.</summary>
internal static class SimCommandLine
{
    /// <summary>The examples of the help.</summary>
    public const string Examples = """
        raftkv-sim play
        raftkv-sim sweep --seeds 1..100
        raftkv-sim replay 7 --trace | less
        raftkv-sim timeline 7 -o run.html
        raftkv-sim run MyService.dll --nodes 3 --client MyTest.dll
        raftkv-sim completion bash > ~/.raftkv-sim.bash
        raftkv-sim sweep --time-limit 600 --stop-after 1
        raftkv-sim sweep --seeds 1..100000 --shard 0/4 --json > part0.txt
        raftkv-sim merge part0.txt part1.txt part2.txt part3.txt
        raftkv-sim minimize 7 --until Leader -o small.json
        raftkv-sim explore
        raftkv-sim explore --seed 7 --steps 1000000000
        raftkv-sim explore --depth 2 --steps 1000000000
        raftkv-sim play --lesson figure-8
        raftkv-sim lessons site
        raftkv-sim debug 7 --at 1.5
        raftkv-sim run system.json --seeds 1..20 --reports 1
        """;

    /// <summary>Runs a command. Without arguments, a person gets the help, and a script gets <c>sweep</c>.</summary>
    /// <returns>An <see cref="ExitCode"/>.</returns>
    public static int Run(string[] arguments, TextWriter output, TextWriter error)
    {
        var root = CreateRoot();
        CommandHelp.Replace(root, Examples);
        var wantsHelp = arguments is [] && Screen.IsInteractive(output);
        return ScenarioCommandLine.Run(root, wantsHelp ? ["--help"] : arguments, output, error);
    }

    /// <summary>All commands, with their options.</summary>
    public static RootCommand CreateRoot()
    {
        var root = ScenarioCommandLine.Create(
            ClusterScenario.Instance,
            "Simulates RaftKv clusters under random faults, and checks that they stay correct.",
            error => ServerProgram.Find(error, RealCluster.Project) is { } server ? RealCluster.Of(server) : null);
        root.Add(PlayCommand.Create());
        root.Add(LessonsCommand.Create());
        root.Add(ExploreCommand.Create());
        root.Add(CoverageCommand.Create());
        root.Add(SteerCommand.Create());
        root.Add(BenchCommand.Create());
        root.Add(RunCommand.Create());
        root.Add(CompletionCommand.Create("raftkv-sim"));
        return root;
    }
}
