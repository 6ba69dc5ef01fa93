using System.Diagnostics;
using RaftKv.Fixtures;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Reports;
using RaftKv.Sim.Seeds;
using Xunit;
using SeedSweep = RaftKv.Sim.Commands.Sweep;

namespace RaftKv.Scenarios.Sweep;

/// <summary>
/// Runs thousands of seeds. <c>RAFTKV_SEEDS=A..B</c> selects others, for example a seed that failed on another machine.
/// </summary>
public sealed class SweepTests
{
    /// <summary>They follow the seeds of the default sweep.</summary>
    private const string DefaultSeeds = "1001..4000";

    private static readonly TimeSpan _timeBetweenLines = TimeSpan.FromSeconds(30);

    [Fact]
    public void No_seed_violates_a_property()
    {
        var text = Environment.GetEnvironmentVariable("RAFTKV_SEEDS") ?? DefaultSeeds;
        Assert.True(SeedRange.TryParse(text, out var seeds), $"RAFTKV_SEEDS: '{text}' is not of the form A..B.");

        var sweep = new SeedSweep(Clusters.Runner, seeds, Environment.ProcessorCount, TimeSpan.MaxValue, stopAfter: 10);
        RunWithProgress(sweep);

        if (sweep.NotPassed is not [var first, ..])
        {
            Assert.Equal((int)(seeds.Last - seeds.First + 1), sweep.Finished);
            if (text == DefaultSeeds)
                Assert.All(sweep.Result.Situations, situation => Assert.NotEqual(0, situation.Value));
            return;
        }

        var failures = string.Join(Environment.NewLine, sweep.NotPassed.Select(Describe));
        // The same loop would hang many of the other tests.
        if (sweep.NotPassed.Any(result => result.StuckAt is not null))
            StuckTestsAttribute.EndRun(failures);
        var page = Path.Combine(Repository.Root, FailureReport.PageOf(first.Seed));
        var isExplained = FailureReport.Write(
            Schedule.Of(first.Seed), page, timeLimit: FailureReport.AutomaticTimeLimit);
        Assert.Fail(failures + (isExplained ? $"{Environment.NewLine}{page} explains seed {first.Seed}." : ""));
    }

    /// <summary>The runner counts only tests, and this one takes most of the time.</summary>
    private static void RunWithProgress(SeedSweep sweep)
    {
        var sinceLine = Stopwatch.StartNew();
        sweep.Run(_ =>
        {
            StuckTestsAttribute.NoteProgress();
            if (sinceLine.Elapsed < _timeBetweenLines)
                return;
            sinceLine.Restart();
            StuckTestsAttribute.Tell($"{sweep.ReadProgress()}");
        });
    }

    private static string Describe(SeedResult result) =>
        $"seed {result.Seed} {result.Verdict}: {result.Violation}{Environment.NewLine}  "
        + StuckReport.CommandOf(ClusterScenario.Instance, $"{result.Seed}", result.StuckAt?.Event);
}
