using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Search;
using RaftKv.Sim.Seeds;

namespace RaftKv.Mutation;

/// <summary>Runs the default search of the core with one mutant after another.</summary>
internal static class SearchJudge
{
    /// <summary>A search that uses this much CPU time counts as hanging.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(300);

    /// <summary>Prints a line for each mutant: the violated property, or that it survives.</summary>
    public static int Run(IEnumerable<int> mutants)
    {
        foreach (var mutant in mutants)
        {
            Judge.Active = mutant;
            using var watch = new Judge.Watch(_patience, () => Console.WriteLine("search: does not end"));
            var explorer = new Explorer(seed: 1, ExploreCommand.DefaultSteps);
            explorer.Search();
            Console.WriteLine(explorer.Finding is { } finding ? $"search: {PropertyOf(finding)}" : Judge.Survives);
        }

        return 0;
    }

    private static string? PropertyOf(CoreFinding finding) =>
        new Schedule(CoreScenario.Instance, finding.Seed, finding.Settings).Run().Property;
}
