using RaftKv.Sim.Commands;
using Xunit;
using Xunit.Sdk;

namespace RaftKv.Rigs;

/// <summary>
/// The seeds over which scenarios run: <c>RAFTKV_SCENARIO_SEEDS=100</c> for 1..100, <c>=17..17</c> for one.
/// </summary>
internal static class ScenarioSeeds
{
    private static readonly SeedRange? _chosen = Read();

    /// <summary>
    /// Runs a scenario once for each seed. A failure names the seed and the command that runs it again.
    /// </summary>
    /// <param name="test">The name of the test.</param>
    /// <param name="scenario">The scenario.</param>
    /// <param name="seeds">The number of seeds, unless the variable chooses them.</param>
    /// <param name="project">The folder of the test's project.</param>
    public static void ForEach(string test, Action<ulong> scenario, ulong seeds = 3, string project = "Scenarios")
    {
        var range = _chosen ?? new SeedRange(1, seeds);
        for (var seed = range.First; seed <= range.Last; seed++)
        {
            try
            {
                scenario(seed);
            }
            catch (Exception failure)
            {
                throw new XunitException(
                    $"{test}, seed {seed}: {failure.Message}{Environment.NewLine}"
                    + $"  RAFTKV_SCENARIO_SEEDS={seed}..{seed} dotnet test tests/{project} --filter {test}",
                    failure);
            }
        }
    }

    private static SeedRange? Read()
    {
        if (Environment.GetEnvironmentVariable("RAFTKV_SCENARIO_SEEDS") is not { } text)
            return null;
        if (!text.Contains("..", StringComparison.Ordinal))
            text = $"1..{text}";
        Assert.True(SeedRange.TryParse(text, out var range), $"RAFTKV_SCENARIO_SEEDS: '{text}' is not N or A..B.");
        return range;
    }
}
